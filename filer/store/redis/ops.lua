-- Every operation on the tree, on claims, drops and settings. It follows common.lua.
local function put(dir, name, r)
	call('HSET', P .. 'h:' .. dir, name, (r.dir and 'd' or 'f') .. r.version .. ':' .. r.id .. ':' .. r.value)
	call('ZADD', P .. 'n:' .. dir, 0, name)
end
-- taken reports whether a path lies where an S3 bucket is.
local function taken(path)
	local name = string.match(path, '^/buckets/([^/]+)')
	return name and call('HEXISTS', P .. 's3:buckets', name) == 1
end

if op == 'find' then
	local r = look(arg())
	if not r then return {'notfound'} end
	return {'', r.raw}
elseif op == 'list' then
	local path, min, max, limit = arg(), arg(), arg(), arg()
	local id = '1'
	if path ~= '/' then
		local r = look(path)
		if not r then return {'notfound'} end
		if not r.dir then return {'notdir'} end
		id = r.id
	end
	local out = {''}
	for _, name in ipairs(call('ZRANGEBYLEX', P .. 'n:' .. id, min, max, 'LIMIT', 0, limit)) do
		local raw = call('HGET', P .. 'h:' .. id, name)
		if not raw then return {'evicted'} end
		out[#out + 1] = name
		out[#out + 1] = raw
	end
	return out
elseif op == 'put' then
	local path, was, isdir, value = arg(), arg(), arg() == '1', arg()
	if taken(path) then return {'inbucket'} end
	local dir, name = above(path)
	if not dir then return {name} end
	local old = get(dir, name)
	if (old and old.version or '0') ~= was then return {'conflict'} end
	if old and old.dir ~= isdir then return {'isdir'} end
	local apply = effects()
	if not apply then return {'lost'} end
	apply()
	local v = nextver()
	put(dir, name, {dir = isdir, version = v, id = isdir and (old and old.id or v) or '', value = value})
	return {'', v}
elseif op == 'remove' or op == 'tree' then
	local path, was = arg(), arg()
	local r, dir, name = look(path)
	if not r then return {'notfound'} end
	if op == 'tree' and not r.dir then return {'notdir'} end
	if r.version ~= was then return {'conflict'} end
	if op == 'remove' and r.dir and call('HLEN', P .. 'h:' .. r.id) > 0 then return {'notempty'} end
	local apply = effects()
	if not apply then return {'lost'} end
	shrinks()
	apply()
	del(dir, name)
	if op == 'tree' then call('SADD', P .. 'removed', r.id) end
	return {''}
elseif op == 'rename' then
	local from, was, to, target, inside, keep, value = arg(), arg(), arg(), arg(), arg(), arg(), arg()
	local r, fromdir, fromname = look(from)
	if not r then return {'notfound'} end
	if r.version ~= was then return {'conflict'} end
	if r.dir and inside == '1' then return {'itself'} end
	if taken(to) then return {'inbucket'} end
	local dir, name = above(to)
	if not dir then return {name} end
	local old = get(dir, name)
	if (old and old.version or '0') ~= target then return {'conflict'} end
	if old and (old.dir or r.dir) then return {'isdir'} end
	local apply = effects()
	if not apply then return {'lost'} end
	apply()
	call('INCR', P .. 'moves')
	if keep == '0' then r.value = value end
	r.version = nextver()
	del(fromdir, fromname)
	put(dir, name, r)
	return {'', r.version}
elseif op == 'peek' then
	local id = call('SRANDMEMBER', P .. 'removed')
	if not id then return {''} end
	local out = {'', id}
	for _, name in ipairs(call('ZRANGE', P .. 'n:' .. id, 0, tonumber(arg()) - 1)) do
		out[#out + 1] = name
		out[#out + 1] = call('HGET', P .. 'h:' .. id, name) or '' -- which is no record, where Redis has evicted it
	end
	return out
elseif op == 'sweep' then
	local id, gone = arg(), 0
	shrinks()
	while at <= #ARGV do
		local name, n, fids = arg(), tonumber(arg()), {}
		for i = 1, n do fids[i] = arg() end
		local r = get(id, name)
		if r then
			if r.dir then call('SADD', P .. 'removed', r.id) end
			for _, f in ipairs(fids) do drop(f) end
			gone = gone + del(id, name)
		end
	end
	if call('HLEN', P .. 'h:' .. id) == 0 then call('SREM', P .. 'removed', id) end
	return {'', gone, call('SCARD', P .. 'removed')}
elseif op == 'drops' or op == 'claims' then
	local out = op == 'drops' and call('ZRANGEBYSCORE', P .. 'drops', arg(), '+inf', 'LIMIT', 0, arg()) or call('HVALS', P .. 'claims')
	table.insert(out, 1, '')
	return out
elseif op == 'adddrops' then
	while at <= #ARGV do drop(arg()) end
	return {''}
elseif op == 'dropped' then
	while at <= #ARGV do
		local n = arg()
		call('ZREMRANGEBYSCORE', P .. 'drops', n, n)
	end
	return {''}
elseif op == 'addclaim' then
	if call('HSETNX', P .. 'claims', arg(), arg()) == 0 then return {'exists'} end
	return {''}
elseif op == 'renew' then
	local owner, until_ = arg(), arg()
	local all, new = call('HGETALL', P .. 'claims'), {}
	for i = 1, #all, 2 do
		local c = cjson.decode(all[i + 1])
		if c.Owner == owner then
			c.Until = until_
			new[all[i]] = cjson.encode(c)
		end
	end
	shrinks()
	for id, text in pairs(new) do call('HSET', P .. 'claims', id, text) end
	return {''}
elseif op == 'abandon' then
	shrinks()
	while at <= #ARGV do
		local id, i = arg(), tonumber(arg())
		local c = free(id, i)
		if c then
			call('SETBIT', P .. 'used:' .. id, i, 1)
			drop(fid(c, i))
		end
	end
	return {''}
elseif op == 'release' then
	local id, first = arg(), tonumber(arg())
	local text = call('HGET', P .. 'claims', id)
	if not text then return {''} end
	local c = cjson.decode(text)
	shrinks()
	for i = 0, math.min(first, c.Count) - 1 do
		if call('GETBIT', P .. 'used:' .. id, i) == 0 then drop(fid(c, i)) end
	end
	call('HDEL', P .. 'claims', id)
	call('DEL', P .. 'used:' .. id)
	return {''}
elseif op == 'setting' then
	return {'', call('HGET', P .. 'settings', arg()) or ''}
elseif op == 'set' then
	local name, was, value = arg(), arg(), arg()
	local old = call('HGET', P .. 'settings', name)
	if (old and string.match(old, '^%d+') or '0') ~= was then return {'conflict'} end
	local v = nextver()
	call('HSET', P .. 'settings', name, v .. ':' .. value)
	return {'', v}
end
return redis.error_reply('unknown operation')
