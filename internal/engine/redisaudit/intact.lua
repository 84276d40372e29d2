-- Returns marker KEYS[1], which gets the value ARGV[1] if it is missing. The script is also the health check, so it
-- writes even an unchanged marker: a full or read-only server must fail it.
local marker = redis.call('GET', KEYS[1]) or ARGV[1]
redis.call('SET', KEYS[1], marker)
return marker
