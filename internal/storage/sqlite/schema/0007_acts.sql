-- What people do about deliveries: who cancelled one, said what became of it, or
-- had it sent again, and why. Such evidence has neither fence nor owner, so that
-- there is one of each kind about a delivery: who says it twice says it once.
ALTER TABLE evidence ADD COLUMN person TEXT NOT NULL DEFAULT '';
ALTER TABLE evidence ADD COLUMN why    TEXT NOT NULL DEFAULT '';

-- The ordinal of the delivery that was sent again as this one. Such a delivery has
-- the next ordinal ch of its notification. The numbers behind the notification's
-- are taken by others, so its d is negative: n + ch - ch * 2^40. The lowest 40 bits
-- of d - ch are n for every delivery.
ALTER TABLE delivery ADD COLUMN redrive_of INTEGER;
