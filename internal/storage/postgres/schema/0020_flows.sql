-- The flow (a fan-out, or a tenant's other notifications) that each sub-lane serves. A
-- sub-lane is a lane whose priority has a suffix, such as 'bulk/3'. Nodes update seen while
-- they queue deliveries for the flow.
CREATE TABLE IF NOT EXISTS flow (
  lane smallint PRIMARY KEY,
  name text NOT NULL,
  seen timestamptz NOT NULL
);
