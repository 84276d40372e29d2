-- Compares the run IDs in KEYS[1] with ARGV[1]. A missing key first gets the value ARGV[2]. Returns -1 if they are equal.
-- Otherwise, it returns the ms until the next rebuild is allowed, which is the TTL of KEYS[2].
local stored = redis.call('GET', KEYS[1])
if not stored then
  stored = ARGV[2]
  redis.call('SET', KEYS[1], stored)
end
if stored ~= ARGV[1] then
  return math.max(redis.call('PTTL', KEYS[2]), 0)
end
return -1
