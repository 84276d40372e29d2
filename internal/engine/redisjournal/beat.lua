-- Records a heartbeat, and trims the journal to ARGV[1] bytes. ARGV[2] and ARGV[3] are the highest ages of sends and
-- choices in microseconds. Returns the last position before and after the call, and the journal's size.
--
-- The keys expire ARGV[4] ms after the last heartbeat, so that an abandoned journal does not stay forever.
local limit = tonumber(ARGV[1])
-- One call blocks the server for a few milliseconds at most. The next one continues.
local pagesLeft = 200

local function size() return head.sends + head.choices + head.unstored end

local function trim(part, maxAge)
  local count = 1 -- usually, the oldest entry stays
  while head[part] > 0 and pagesLeft > 0 do
    local page = redis.call('XRANGE', streams[part], '-', '+', 'COUNT', count)
    local dropped, dropsAll = nil, #page > 0
    for _, entry in ipairs(page) do
      local position = tonumber(string.match(entry[1], '%d+'))
      if size() <= limit and now - position <= maxAge then
        dropsAll = false
        break
      end
      dropped = position
      head[part] = math.max(head[part] - sizeOf(entry[2][2]), 0)
    end
    if dropped then
      -- The head must show the loss first, in case the trimming fails.
      head.start = math.max(head.start, dropped)
      redis.call('HSET', KEYS[1], 'start', digits(head.start))
      redis.call('XTRIM', streams[part], 'MINID', digits(dropped + 1))
    end
    if not dropsAll then
      return
    end
    count = math.min(2 * count, 50)
    pagesLeft = pagesLeft - 1
  end
end

noticeLostStreams()
local previous = head.last
trim('sends', tonumber(ARGV[2]))
trim('choices', tonumber(ARGV[3]))
local position = digits(nextPosition())
redis.call('HSET', KEYS[1], 'start', digits(head.start), 'last', position, 'beat', position,
  'sends', head.sends, 'choices', head.choices, 'unstored', head.unstored)
for _, key in ipairs(KEYS) do
  redis.call('PEXPIRE', key, ARGV[4])
end
return {previous, head.last, size()}
