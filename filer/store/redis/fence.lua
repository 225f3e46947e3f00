-- The operations of a migration. It follows common.lua.
if op == 'setfence' then
	local was, new, placeholder = arg(), arg(), arg()
	if (fence or '') ~= was and (fence or '') ~= new then return {'changed'} end
	shrinks()
	for _, name in ipairs((not fence) ~= (new == '') and roots() or {}) do
		local from, to = P .. name, P .. 'fenced:' .. name
		if fence then from, to = to, from end
		if call('EXISTS', from) == 1 then call('RENAME', from, to) else call('DEL', to) end
		if not fence then call('SET', from, placeholder) end
	end
	if new == '' then call('DEL', P .. 'fence') else call('SET', P .. 'fence', new) end
	return {''}
elseif op == 'ledger' then
	local settings = call('HGETALL', P .. 'settings')
	local out, claims = {'', call('GET', P .. 'seq') or '0', #settings}, call('HGETALL', P .. 'claims')
	for _, part in ipairs(settings) do out[#out + 1] = part end
	for i = 1, #claims, 2 do
		out[#out + 1] = claims[i + 1]
		out[#out + 1] = call('GET', P .. 'used:' .. claims[i]) or ''
	end
	return out
elseif op == 'setledger' then
	local last = arg()
	shrinks()
	if tonumber(last) > tonumber(call('GET', P .. 'seq') or '0') then call('SET', P .. 'seq', last) end
	for _, id in ipairs(call('HKEYS', P .. 'claims')) do call('DEL', P .. 'used:' .. id) end
	call('DEL', P .. 'claims')
	call('DEL', P .. 'settings')
	for _ = 1, tonumber(arg()) do call('HSET', P .. 'settings', arg(), nextver() .. ':' .. arg()) end
	while at <= #ARGV do
		local id = arg()
		call('HSET', P .. 'claims', id, arg())
		call('SET', P .. 'used:' .. id, arg())
	end
	return {''}
elseif op == 'eventsfrom' then
	local out = call('ZRANGEBYSCORE', P .. 's3:q:' .. arg(), arg(), '+inf', 'LIMIT', 0, arg())
	table.insert(out, 1, '')
	return out
elseif op == 'loadevents' then
	local name = arg()
	call('HSET', P .. 's3:qc:' .. name, 'delivered', arg(), 'dropped', arg())
	while at <= #ARGV do
		local id = arg()
		call('ZADD', P .. 's3:q:' .. name, id, id .. ':' .. arg())
	end
	return {''}
end
return redis.error_reply('unknown operation')
