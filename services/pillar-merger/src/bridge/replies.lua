#!lua name=colonnade_replies

-- Only the call that acknowledges an entry answers it, so at most one reply is ever stored.
local function store(now, group, stream, key, id, ttl_ms, keep_ms, text)
  local acknowledged = redis.pcall('XACK', stream, group, id)
  -- A master may have replaced its stream with another type, which must not fail the replies to other masters.
  if type(acknowledged) == 'table' and not string.find(acknowledged.err, '^WRONGTYPE') then
    error(acknowledged)
  end
  if acknowledged ~= 1 then
    return 0
  end
  redis.call('XDEL', stream, id)
  -- An entry's ttl runs from its id, which can be in the future if a master chose it or the clock was set back.
  if now - math.min(tonumber(string.match(id, '^%d+')), now) >= tonumber(ttl_ms) then
    return 0
  end
  redis.call('DEL', key)
  redis.call('RPUSH', key, text)
  redis.call('PEXPIRE', key, keep_ms)
  return 1
end

-- KEYS: request stream and reply key of each reply. ARGV: group, then entry id, ttl_ms, keep_ms and text of each reply.
-- Returns for each reply 1 if it was stored, and 0 if it is late or its entry was answered already.
local function replies(keys, args)
  local time = redis.call('TIME')
  local now = tonumber(time[1]) * 1000 + math.floor(tonumber(time[2]) / 1000)
  local stored = {}
  for i = 1, #keys / 2 do
    stored[i] = store(now, args[1], keys[2 * i - 1], keys[2 * i], unpack(args, 4 * i - 2, 4 * i + 1))
  end
  return stored
end

redis.register_function{ function_name = 'colonnade_replies', callback = replies, flags = { 'no-cluster', 'allow-oom' } }
