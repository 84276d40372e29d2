-- Shared prelude that reads and writes entries in these formats:
--
--   claim      c<fence> <owner>
--   tombstone  d<fence> <written, ms in base 36> <outcome length>:<outcome><owner>
--
-- Base 36 keeps a typical tombstone within 44 bytes, the limit of Redis's compact
-- string encoding.
--
-- Fences are compared as decimal strings without leading zeros because Lua numbers are
-- exact only up to 2^53. Times come from the server, and keys do not expire while a
-- script runs.
--
-- TTLs are passed to commands as strings, because Redis 7.2.0 to 7.2.4 format round numbers
-- in exponent form.

local function now()
  local t = redis.call('TIME')
  return t[1] * 1000 + math.floor(t[2] / 1000)
end

local function newer(a, b)
  if #a ~= #b then return #a > #b end
  return a > b
end

local function base36(n)
  local digits = ''
  repeat
    local d = n % 36
    digits = string.char(d < 10 and 48 + d or 87 + d) .. digits
    n = math.floor(n / 36)
  until n == 0
  return digits
end

-- parse decodes a claim or tombstone.
local function parse(key, v)
  local fence, owner = string.match(v, '^c(%d+) (.*)$')
  if fence then return {fence = fence, owner = owner} end
  local written, size, rest
  fence, written, size, rest = string.match(v, '^d(%d+) (%w+) (%d+):(.*)$')
  if not fence then error('the claim ' .. key .. ' has an unknown format') end
  return {
    fence = fence, written = tonumber(written, 36),
    outcome = string.sub(rest, 1, tonumber(size)), owner = string.sub(rest, size + 1),
  }
end

-- read returns the unexpired entry for key, or nil.
local function read(key)
  local v = redis.call('GET', key)
  return v and parse(key, v) or nil
end

local function held_by(e, fence, owner)
  return e and not e.outcome and e.fence == fence and e.owner == owner
end

-- prolong raises the TTL to at least ttl and returns the resulting TTL.
local function prolong(key, ttl)
  local left = redis.call('PTTL', key)
  if left >= tonumber(ttl) then return left end
  redis.call('PEXPIRE', key, ttl)
  return tonumber(ttl)
end

local function write_claim(fence, owner, ttl)
  redis.call('SET', KEYS[1], 'c' .. fence .. ' ' .. owner, 'PX', ttl)
end

-- These values must match Status in claims.go.
local GRANTED, HELD, DONE, STALE, CONFLICT = 1, 2, 3, 4, 5

local function refuse(status, e)
  return {status, e.fence, e.owner, redis.call('PTTL', KEYS[1])}
end

local function done(e)
  return {DONE, e.fence, e.owner, redis.call('PTTL', KEYS[1]), e.outcome, now() - e.written}
end
