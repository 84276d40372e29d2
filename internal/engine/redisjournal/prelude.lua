-- KEYS[1] is the hash with the journal's head and the size of each part. The other keys are the parts' streams. A
-- position is the first number of a stream ID.
local streams = {sends = KEYS[2], choices = KEYS[3], unstored = KEYS[4]}
local head = {start = 0, last = 0, beat = 0, sends = 0, choices = 0, unstored = 0}
local stored = redis.call('HGETALL', KEYS[1])
for i = 1, #stored, 2 do
  head[stored[i]] = tonumber(stored[i + 1])
end
local clock = redis.call('TIME')
local now = clock[1] * 1000000 + clock[2]

-- Lua would write a position with an exponent.
local function digits(n) return string.format('%.0f', n) end

-- Redis needs about 32 bytes besides an entry's data.
local function sizeOf(data) return #data + 32 end

local function nextPosition()
  head.last = math.max(head.last + 1, now)
  if head.start == 0 then
    head.start = head.last
  end
  return head.last
end

-- A stream that was evicted or deleted leaves a journal that starts now.
local function noticeLostStreams()
  for part, key in pairs(streams) do
    if redis.call('XLEN', key) == 0 and head[part] > 0 then
      head[part] = 0
      head.start = head.last
    end
  end
end
