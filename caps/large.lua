-- Runs a batch of operations on the counters of large caps.
--
-- KEYS     per call: the counter and the unit, in one slot
-- ARGV     per call: operation, limit, window, time (both in microseconds)
-- returns  per call: two integers
--
--   spend   {the time of the grant, 0}, or {0, time until the oldest bucket expires}
--   read    {the unit's spend time, or 0 if it is not counted, 0}
--   refund  removes the unit if it was spent at the given time, and not again since
--   fill    counts the unit at the given time, ignoring the limit
--   usage   {unit count, time until the oldest bucket expires}
--
-- Each unit is a key of its own that holds its spend time, because Redis blocks while it
-- frees a large key. The counter is a sorted set whose scores are numbers:
--   index    the units in the bucket that starts at index x width
--   'total'  the sum of the buckets
--   'first'  no bucket has a lower index
local call = redis.call
local time = call('TIME')
local now = time[1] * 1e6 + time[2]

-- expiry returns when the units of a bucket stop counting.
local function expiry(c, index) return (index + 1) * c.width + c.window end

-- Redis 7.2.0 to 7.2.4 pass round numbers to commands in exponent form, which is valid only
-- for a score. Formatting costs as much as a short command, so each number is formatted once.
local texts = {}
local function text(number)
  texts[number] = texts[number] or string.format('%.0f', number)
  return texts[number]
end

-- flush writes the changes that count has collected.
local function flush(c)
  if not next(c.changes) then return end
  for index, units in pairs(c.changes) do call('ZADD', c.key, 'INCR', units, text(index)) end
  call('ZADD', c.key, c.total, 'total', c.first, 'first')
  call('PEXPIREAT', c.key, text(math.ceil(expiry(c, math.floor(now / c.width)) / 1000)))
  c.changes = {}
end

-- scan deletes the expired buckets, and returns the time until the next one expires.
local function scan(c)
  flush(c)
  local members, oldest = call('ZRANGE', c.key, 0, -1, 'WITHSCORES'), nil
  c.total = 0
  for i = 1, #members, 2 do
    local index, units = tonumber(members[i]), tonumber(members[i + 1])
    if index and index >= c.first and units > 0 then
      c.total, oldest = c.total + units, math.min(oldest or index, index)
    elseif index then
      call('ZREM', c.key, members[i])
    end
  end
  if #members > 0 then call('ZADD', c.key, c.total, 'total', c.first, 'first') end
  return oldest and expiry(c, oldest) - now or 0
end

local counters = {}
local function open(key, window)
  if not counters[key] then
    local found, width = call('ZMSCORE', key, 'total', 'first'), math.ceil(window / 64)
    local c = {key = key, window = window, width = width, first = math.floor((now - window) / width), total = tonumber(found[1]) or 0, changes = {}}
    if found[2] and tonumber(found[2]) < c.first then scan(c) end
    counters[key] = c
  end
  return counters[key]
end

local function count(c, at, units)
  local index = math.floor(at / c.width)
  c.total, c.changes[index] = c.total + units, (c.changes[index] or 0) + units
end

local function run(c, unit, operation, limit, at)
  if operation == 'usage' then
    local wait = scan(c)
    return {c.total, wait}
  end
  local was = tonumber(call('GET', unit))
  if was and math.floor(was / c.width) < c.first then was = nil end
  if operation == 'read' then return {was or 0, 0} end
  if operation == 'refund' then
    if was == at then
      call('DEL', unit)
      count(c, was, -1)
    end
    return {0, 0}
  end
  if operation == 'spend' then
    if c.total - (was and 1 or 0) >= limit then return {0, scan(c)} end
    at = now
  end
  -- Future times result from clock skew.
  at = math.min(at, now)
  local index = math.floor(at / c.width)
  if index >= c.first and not (was and was >= at) then
    count(c, at, 1)
    call('SET', unit, text(at), 'PX', text(math.ceil((expiry(c, index) - now) / 1000)))
    if was then count(c, was, -1) end
  end
  return {at, 0}
end

local results = {}
for i = 1, #KEYS / 2 do
  local a = 4 * i - 4
  results[i] = run(open(KEYS[2 * i - 1], tonumber(ARGV[a + 3])), KEYS[2 * i], ARGV[a + 1], tonumber(ARGV[a + 2]), tonumber(ARGV[a + 4]))
end
for _, c in pairs(counters) do flush(c) end
return results
