-- Records a data loss, with the current time, in KEYS[1] for at least ARGV[1] ms, and returns the remaining
-- TTL. The TTL never decreases. If ARGV[1] is 0, the script only reads.
local left, wanted = redis.call('PTTL', KEYS[1]), tonumber(ARGV[1])
if wanted > left and wanted > 0 then
  redis.call('SET', KEYS[1], redis.call('TIME')[1], 'PX', ARGV[1])
  left = wanted
end
return math.max(left, 0)
