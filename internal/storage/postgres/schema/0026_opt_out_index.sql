-- The opt-outs that providers have reported, by address, so that an opt-in finds them in all tenants.
-- Addresses are stored as they were given, so the key is the last six digits of a number, or an email
-- address in lowercase. It is empty for an address with unusual characters.
CREATE INDEX IF NOT EXISTS suppression_opt_out ON suppression (
  (CASE WHEN address COLLATE "C" ~ '[^-0-9A-Za-z@+_.() ]' THEN ''
    WHEN channel = 'sms' THEN right(translate(address, ' -.()', ''), 6) ELSE lower(trim(address) COLLATE "C") END), since)
  WHERE ended_at IS NULL AND placed_by = 'provider' AND cause IN ('stop', 'unsubscribe');
