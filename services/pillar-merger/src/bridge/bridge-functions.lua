#!lua name=colonnade_bridge

-- The bridge between Salt masters and pillar-merger. It uses functions rather than EVAL, so that a master needs
-- no permission to run its own Lua. Redis checks the caller's permissions for every command called here.

-- The limit on one master's unanswered requests, whatever the master asks for.
local MAX_QUEUE = 5000
local ALIVE_KEY = 'colonnade:bridge:alive'

-- The number of requests for each stream since this library was loaded. It isn't in a key, because a master may write
-- only to its own stream, and a merger may not search for the streams of masters that it doesn't know.
local request_counts = {}

-- KEYS: request stream. ARGV: longest queue the master accepts, request. The alive key is not a parameter,
-- because a function's keys must be writable by its caller, and a master may only read this one.
-- Returns the id of the new entry. MAXLEN is not used, because it would discard unanswered requests.
local function request(keys, args)
  if redis.call('EXISTS', ALIVE_KEY) == 0 then
    return redis.error_reply('NO_MERGER no live merger')
  end
  local max_queue = math.min(tonumber(args[1]) or 0, MAX_QUEUE)
  local length = redis.call('XLEN', keys[1])
  request_counts[keys[1]] = (request_counts[keys[1]] or 0) + 1
  if length >= max_queue then
    return redis.error_reply('OVERLOADED the request stream is full')
  end
  return redis.call('XADD', keys[1], '*', 'data', args[2])
end

-- KEYS: request stream. ARGV: group, most entries, most bytes, how far an id may be ahead of the clock in ms.
-- The request function runs with the master's permissions, so a master can also write to its stream directly. This
-- repairs any resulting damage, and returns the problem and the number of dropped entries. The stream is recreated for
-- foreign_type (the key is not a stream), exhausted (its ids are too far in the future) and too_large (it uses too much
-- memory). For too_long, the oldest entries are dropped.
-- Avoid commands that load entries, such as XINFO STREAM, because the entries may be huge.
local function guard(keys, args)
  local key, found, dropped = keys[1], 'none', 0
  local kind = redis.call('TYPE', key).ok
  if kind ~= 'stream' and kind ~= 'none' then
    redis.call('DEL', key)
    kind, found, dropped = 'none', 'foreign_type', 1
  end
  if kind == 'stream' then
    local time = redis.call('TIME')
    local latest = tonumber(time[1]) * 1000 + tonumber(args[4])
    for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
      for i = 1, #group, 2 do
        if group[i] == 'last-delivered-id' and tonumber(string.match(group[i + 1], '^%d+')) > latest then
          found = 'exhausted'
        end
      end
    end
    local length = redis.call('XLEN', key)
    if found == 'none' and length > tonumber(args[2]) then
      dropped = redis.call('XTRIM', key, 'MAXLEN', '=', args[2])
      found, length = 'too_long', length - dropped
    end
    if found ~= 'exhausted' and length > 0 and redis.call('MEMORY', 'USAGE', key, 'SAMPLES', '0') > tonumber(args[3]) then
      found = 'too_large'
    end
    if found == 'exhausted' or found == 'too_large' then
      dropped = dropped + length
      redis.call('DEL', key)
    end
  end
  local made = redis.pcall('XGROUP', 'CREATE', key, args[1], '0', 'MKSTREAM')
  if made.err and not string.find(made.err, 'BUSYGROUP', 1, true) then
    return made
  end
  return { found, dropped }
end

-- KEYS: request stream. ARGV: group, consumer, least idle time in ms.
-- Removes a consumer only if it has nothing pending, because its pending entries would be lost.
local function forget(keys, args)
  if redis.call('EXISTS', keys[1]) == 0 then
    return 0
  end
  for _, fields in ipairs(redis.call('XINFO', 'CONSUMERS', keys[1], args[1])) do
    local consumer = {}
    for i = 1, #fields, 2 do
      consumer[fields[i]] = fields[i + 1]
    end
    if consumer.name == args[2] and consumer.pending == 0 and consumer.idle >= tonumber(args[3]) then
      redis.call('XGROUP', 'DELCONSUMER', keys[1], args[1], args[2])
      return 1
    end
  end
  return 0
end

-- Returns pairs of a request stream and its number of requests.
local function counts()
  -- This fails for a master, which must not learn about the others.
  redis.call('TYPE', 'colonnade:bridge:masters')
  local rows = {}
  for key, count in pairs(request_counts) do
    rows[#rows + 1] = { key, count }
  end
  return rows
end

-- no-cluster: the keys of one call lie in different slots. allow-oom: an answer frees more than it takes.
redis.register_function{ function_name = 'colonnade_bridge_request', callback = request, flags = { 'no-cluster' } }
redis.register_function{ function_name = 'colonnade_bridge_forget', callback = forget, flags = { 'no-cluster', 'allow-oom' } }
redis.register_function{ function_name = 'colonnade_bridge_guard', callback = guard, flags = { 'no-cluster', 'allow-oom' } }
redis.register_function{ function_name = 'colonnade_bridge_counts', callback = counts, flags = { 'no-cluster', 'no-writes' } }
