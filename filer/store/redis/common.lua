-- What both scripts begin with. ARGV: prefix, operation, its arguments. Each operation is atomic. Nothing is written before
-- all that can fail has been checked: Redis does not roll a script back.
local P, at = ARGV[1], 3
local op, token = string.match(ARGV[2], '^(%a+)(.*)$') -- a migration adds a colon and its token
token = string.sub(token, 2)
local function arg() at = at + 1; return ARGV[at - 1] end
local call = redis.call
-- Older releases know no fence. So behind a fence these keys have other names, and strings take their places. Every operation of such a release
-- needs one of them first, and fails on the wrong type.
local function roots()
	return {'format', 'seq', 'h:1', 'n:1', 'removed', 'drops', 'dropseq', 'claims', 'settings', 's3:buckets', 's3:names', 's3:removed'}
end
local fence = call('GET', P .. 'fence')
if (fence or token ~= '') and op ~= 'setfence' then
	-- The same rule as in Fence.Admit.
	local f = fence and cjson.decode(fence) or {}
	local reads = string.find(' find list drops claims setting bucket buckets row pages queues events ledger eventsfrom ', ' ' .. op .. ' ', 1, true)
	if token ~= f.token and not (reads and (token ~= '' or f.phase == 'paused')) then return {'fenced', fence or ''} end
	local hidden = {}
	for _, name in ipairs(fence and roots() or {}) do hidden[P .. name] = P .. 'fenced:' .. name end
	call = function(command, key, ...) return redis.call(command, hidden[key] or key, ...) end
end
-- At maxmemory Redis refuses a script whose first write may need memory, but lets through what follows a write that needs none.
-- Operations that take away begin with this one.
local function shrinks() call('DEL', P .. 'none') end
local function nextver() return string.format('%.0f', call('INCR', P .. 'seq') + 1) end
local function drop(fid)
	local n = call('INCR', P .. 'dropseq')
	call('ZADD', P .. 'drops', n, string.format('%.0f', n) .. ':' .. fid)
end
local function free(id, i)
	local text = call('HGET', P .. 'claims', id)
	if not text then return nil end
	local c = cjson.decode(text)
	if i < 0 or i >= c.Count or call('GETBIT', P .. 'used:' .. id, i) == 1 then return nil end
	return c
end
local function fid(c, i) return i == 0 and c.FID or (c.FID .. '_' .. string.format('%.0f', i)) end
-- effects reads the effects and returns what applies them, nil if a claim is lost.
local function effects()
	local drops, uses, seen = {}, {}, {}
	for i = 1, tonumber(arg()) do drops[i] = arg() end
	for n = 1, tonumber(arg()) do
		local id, i = arg(), tonumber(arg())
		local key = i .. ':' .. id
		if seen[key] or not free(id, i) then return nil end
		seen[key] = true
		uses[n] = {id, i}
	end
	return function()
		for _, u in ipairs(uses) do call('SETBIT', P .. 'used:' .. u[1], u[2], 1) end
		for _, f in ipairs(drops) do drop(f) end
	end
end
-- The tree: a record by its directory and name, and by its path.
local function get(dir, name)
	local raw = call('HGET', P .. 'h:' .. dir, name)
	if not raw then return nil end
	local kind, version, id, value = string.match(raw, '^([df])(%d+):(%d*):()')
	return {dir = kind == 'd', version = version, id = id, value = string.sub(raw, value), raw = raw}
end
local function above(path)
	local dir, rest = '1', string.sub(path, 2)
	while true do
		local i = string.find(rest, '/', 1, true)
		if not i then return dir, rest end
		local r = get(dir, string.sub(rest, 1, i - 1))
		if not r then return nil, 'noparent' end
		if not r.dir then return nil, 'notdir' end
		dir, rest = r.id, string.sub(rest, i + 1)
	end
end
local function look(path)
	local dir, name = above(path)
	if not dir then return nil end
	return get(dir, name), dir, name
end
local function del(dir, name)
	call('ZREM', P .. 'n:' .. dir, name)
	return call('HDEL', P .. 'h:' .. dir, name)
end
