-- Returns the claim or tombstone at KEYS[1], or nil. It writes nothing, so it also works on a full Redis.
local e = read(KEYS[1])
if not e then return nil end
if e.outcome then return done(e) end
return refuse(HELD, e)
