CREATE TABLE bookings (
    id        uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    customer  text NOT NULL,
    email     text NOT NULL,
    service   text NOT NULL,
    starts_at timestamptz NOT NULL,
    status    text NOT NULL DEFAULT 'booked',
    -- Every change that affects the reminder increments the version.
    version   integer NOT NULL DEFAULT 1
);

CREATE TABLE payments (
    id      text PRIMARY KEY,
    booking uuid NOT NULL REFERENCES bookings
);
