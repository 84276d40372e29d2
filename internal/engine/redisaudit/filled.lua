-- Changes marker KEYS[1] from ARGV[1] to ARGV[2]. Returns 1 if it now has that value, and 0 if it is missing
-- or has another.
local marker = redis.call('GET', KEYS[1])
if marker == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[2])
elseif marker ~= ARGV[2] then
  return 0
end
return 1
