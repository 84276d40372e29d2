-- Writes a tombstone at each of KEYS. ARGV has four values per key: the encoded claim,
-- the tombstone text before and after the timestamp, and the minimum TTL in ms.
--
-- It replaces any claim, and any tombstone with an older fence or with the same fence
-- and a different outcome. A retry keeps the original timestamp.
local written = base36(now())

-- stands reports whether the existing entry e takes precedence over new.
local function stands(e, new)
  return e.outcome and (newer(e.fence, new.fence) or e.fence == new.fence and e.outcome == new.outcome)
end

local function write(key, claim, before, after, ttl)
  local found, tombstone = redis.call('GET', key), before .. written .. after
  -- Skip parsing in the common case, where the caller holds the claim.
  if found and found ~= claim and stands(parse(key, found), parse(key, tombstone)) then
    prolong(key, ttl)
    return
  end
  local left = found and redis.call('PTTL', key) or 0
  redis.call('SET', key, tombstone, 'PX', left > tonumber(ttl) and string.format('%.0f', left) or ttl)
end

local answers = {}
for i = 1, #KEYS do
  write(KEYS[i], ARGV[4 * i - 3], ARGV[4 * i - 2], ARGV[4 * i - 1], ARGV[4 * i])
  answers[i] = 1
end
return answers
