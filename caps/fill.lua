-- Restores spent units, ignoring limits. See spend.lua for the data layout.
--
-- KEYS  the scope
-- ARGV  per unit: unit, unit+holder, window, spend time (both in microseconds)
local time = redis.call('TIME')
local now = time[1] * 1e6 + time[2]
local key = KEYS[1]

-- Redis 7.2.0 to 7.2.4 pass round numbers to commands in exponent form, so integers are formatted here.
local function millis(micros) return string.format('%.0f', math.ceil(micros / 1000)) end

local function fill(unit, share, window, at)
  if at <= now - window then return end
  local found = redis.call('ZMSCORE', key, unit, share, '')
  local was, mine, span = tonumber(found[1]), tonumber(found[2]), tonumber(found[3])
  local from, shared = at, 0
  if was then
    from = math.max(at, math.floor(was / 2))
    if was % 2 == 1 or not mine then shared = 1 end
  end
  if mine then at = math.max(at, -mine) end
  redis.call('ZADD', key, 2 * from + shared, unit, -at, share, math.max(window, span or 0), '')
  if span and span >= window then
    redis.call('PEXPIREAT', key, millis(from + span), 'GT')
  else
    -- A longer window extends the retention of the whole scope.
    redis.call('PEXPIREAT', key, millis((span and now or from) + window))
  end
end

for i = 1, #ARGV, 4 do
  -- Clamp future times, which result from clock skew.
  fill(ARGV[i], ARGV[i + 1], tonumber(ARGV[i + 2]), math.min(tonumber(ARGV[i + 3]), now))
end
return now
