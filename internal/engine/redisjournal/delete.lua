-- Removes the entry at position ARGV[1] from the part unstored.
local entry = redis.call('XRANGE', streams.unstored, ARGV[1], ARGV[1])[1]
if entry then
  redis.call('XDEL', streams.unstored, entry[1])
  redis.call('HSET', KEYS[1], 'unstored', math.max(head.unstored - sizeOf(entry[2][2]), 0))
end
return 1
