-- Returns marker KEYS[1], first creating it with the value ARGV[1] if it is missing.
local marker = redis.call('GET', KEYS[1])
if not marker then
  marker = ARGV[1]
  redis.call('SET', KEYS[1], marker)
end
return marker
