-- Acquires claim KEYS[1] for owner ARGV[1] for ARGV[2] ms with a new fence. KEYS[2]
-- stores the last fence for ARGV[3] ms. A retry extends the existing claim.
--
-- The fence is at least the time in microseconds, so it increases even if KEYS[2] is
-- lost. It stays below 2^53 until the year 2255.
local owner, ttl, kept = ARGV[1], ARGV[2], ARGV[3]
local e = read(KEYS[1])
if not e then
  local t = redis.call('TIME')
  local last = tonumber(redis.call('GET', KEYS[2]) or 0)
  local fence = string.format('%.0f', math.max(last + 1, t[1] * 1000000 + t[2]))
  redis.call('SET', KEYS[2], fence, 'PX', kept)
  write_claim(fence, owner, ttl)
  return {GRANTED, fence, owner, tonumber(ttl)}
end
if e.outcome then return done(e) end
if e.owner == owner then return {GRANTED, e.fence, owner, prolong(KEYS[1], ttl)} end
return refuse(HELD, e)
