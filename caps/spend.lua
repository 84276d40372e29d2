-- Runs a batch of calls. Each spends a unit on all of its scopes, or on none if any is
-- full.
--
-- KEYS     each call's scopes, which must share a slot
-- ARGV     per call: unit, unit+holder, scope count, then per scope:
--          limit, window in microseconds
-- returns  per call: the grant time, or {first full scope, longest wait, now}
--
-- A scope is a sorted set with three kinds of members in separate score ranges:
--   unit          2 x its latest spend time, + 1 if it has had multiple holders
--   unit+holder   the negated spend time of that holder's share
--   ''            the span: the longest window used with this scope
-- This layout finds the nth unit without a scan. Times are server time in
-- microseconds. Doubled, they are exact in a double until the year 2112.
local call = redis.call
local time = call('TIME')
local now = time[1] * 1e6 + time[2]

-- Formatting a large number costs as much as a short command, so values shared by the
-- batch are formatted once.
local function text(number) return string.format('%.0f', number) end
local unit_now, share_now = text(2 * now), text(-now)

-- span returns cached values for a window given as a string: its length, the lowest
-- live unit score, the score limits of expired units and shares, and the key's expiry.
local spans = {}
local function span(window)
  local s = spans[window]
  if not s then
    local length = tonumber(window)
    local gone = now - length
    -- The window excludes its start time.
    s = {
      length = length, gone = gone, oldest = 2 * gone + 2,
      gone_units = text(2 * gone + 1), gone_shares = text(-gone), ends = text(math.ceil((now + length) / 1000)),
    }
    spans[window] = s
  end
  return s
end

-- write records the spend in a scope whose longest window is s. found has the current
-- scores of the unit, share and span.
local function write(key, unit, share, found, s)
  local unit_at, share_at = unit_now, share_now
  local was = found[1] and tonumber(found[1])
  if was and was >= s.oldest then
    -- Keep times monotonic if the clock was set back.
    local mine = found[2] and -found[2] or 0
    local shared = (was % 2 == 1 or mine <= s.gone) and 1 or 0
    unit_at, share_at = text(2 * math.max(now, math.floor(was / 2)) + shared), text(-math.max(now, mine))
  end
  if found[3] and span(found[3]).length == s.length then
    -- Remove expired units and shares. Unit scores are above 1e15, the
    -- span is below that, and shares are negative.
    if call('ZREMRANGEBYSCORE', key, '1e15', s.gone_units) > 0 then
      call('ZREMRANGEBYSCORE', key, s.gone_shares, '-1')
    end
    call('ZADD', key, unit_at, unit, share_at, share)
  else
    call('ZADD', key, unit_at, unit, share_at, share, s.length, '')
  end
  call('PEXPIREAT', key, s.ends)
end

-- nth_newest returns the nth highest score in a scope. n is a string.
local function nth_newest(key, n)
  return tonumber(call('ZRANGE', key, '-' .. n, '-' .. n, 'WITHSCORES')[2])
end

-- spend runs the call whose scopes follow KEYS[k] and whose arguments follow ARGV[a].
local function spend(k, a, scopes)
  local unit, share = ARGV[a + 1], ARGV[a + 2]
  -- found holds each scope's scores. longest holds each key's longest window,
  -- because a key can appear twice in a call.
  local found, longest = {}, {}
  local full, wait = 0, 0
  for i = 1, scopes do
    local key, limit, window = KEYS[k + i], ARGV[a + 2 * i + 2], span(ARGV[a + 2 * i + 3])
    local f = call('ZMSCORE', key, unit, share, '')
    found[i] = f
    local known = longest[key] or f[3] and span(f[3])
    longest[key] = known and known.length > window.length and known or window
    -- A scope without a span is empty.
    if f[3] then
      -- With limit n, the scope is full until the nth newest of the other
      -- units expires.
      local score = nth_newest(key, limit)
      if score and f[1] and tonumber(f[1]) >= score then score = nth_newest(key, text(limit + 1)) end
      if score and score >= window.oldest then
        wait = math.max(wait, math.floor(score / 2) + window.length - now)
        if full == 0 then full = i end
      end
    end
  end
  if full > 0 then return {full, wait, now} end
  for i = 1, scopes do
    local key = KEYS[k + i]
    write(key, unit, share, found[i], longest[key])
  end
  return now
end

local answers, k, a = {}, 0, 0
while a < #ARGV do
  local scopes = tonumber(ARGV[a + 3])
  answers[#answers + 1] = spend(k, a, scopes)
  k, a = k + scopes, a + 3 + 2 * scopes
end
return answers
