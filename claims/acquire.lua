-- Acquires claim KEYS[1] with fence ARGV[1] and owner ARGV[2] for ARGV[3] ms. A retry
-- extends the existing claim.
local fence, owner, ttl = ARGV[1], ARGV[2], ARGV[3]
local e = read(KEYS[1])
if not e then
  write_claim(fence, owner, ttl)
  return {GRANTED, fence, owner, tonumber(ttl)}
end
if held_by(e, fence, owner) then return {GRANTED, fence, owner, prolong(KEYS[1], ttl)} end
if e.outcome then return done(e) end
if newer(e.fence, fence) then return refuse(STALE, e) end
if newer(fence, e.fence) then return refuse(HELD, e) end
return refuse(CONFLICT, e)
