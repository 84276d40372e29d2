-- The opt-outs that providers have reported, by address, so that an opt-in finds them in all tenants.
-- Addresses are stored as they were given, so the key is the last six digits of a number, or an email
-- address in lowercase. It is empty for an address with unusual characters.
CREATE INDEX IF NOT EXISTS suppression_opt_out ON suppression (
  iif(address GLOB '*[^-0-9A-Za-z@+_.() ]*', '', iif(channel = 'sms',
    substr(replace(replace(replace(replace(replace(address, ' ', ''), '-', ''), '.', ''), '(', ''), ')', ''), -6), lower(trim(address)))))
  WHERE ended_at = 0 AND placed_by = 'provider' AND cause IN ('stop', 'unsubscribe');
