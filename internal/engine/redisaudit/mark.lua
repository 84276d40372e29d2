-- Sets KEYS[1] to ARGV[2] if it is missing or equals ARGV[1], and returns the resulting value. If ARGV[2] is
-- empty, the script only reads.
local mark = redis.call('GET', KEYS[1])
if ARGV[2] ~= '' and (not mark or mark == ARGV[1]) then
  redis.call('SET', KEYS[1], ARGV[2])
  mark = ARGV[2]
end
return mark
