-- Adds the entry ARGV[2] to the part ARGV[1], and returns its position. It returns 0 if that part would exceed ARGV[3]
-- bytes, unless that is 0. A repeated call adds a second entry.
local part, limit = ARGV[1], tonumber(ARGV[3])
local size = head[part] + sizeOf(ARGV[2])
if limit > 0 and size > limit then
  return 0
end
local previous = head.last
local position = digits(nextPosition())
if not redis.call('XADD', streams[part], 'NOMKSTREAM', position .. '-0', '', ARGV[2]) then
  -- Once the stream exists again, noticeLostStreams cannot detect that it was evicted or deleted.
  if head[part] > 0 then
    head.start = previous
    size = sizeOf(ARGV[2])
  end
  redis.call('XADD', streams[part], position .. '-0', '', ARGV[2])
end
redis.call('HSET', KEYS[1], 'start', digits(head.start), 'last', position, part, size)
return head.last
