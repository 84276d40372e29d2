ledger: sqlite:notifier.db
claims: redis://:hunter2@redis:6379/0 # want: claims: Redis requires a Postgres ledger; with SQLite, set claims: memory
retention: {records: 24h}
