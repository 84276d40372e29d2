ledger: postgres://user:hunter2@db:port/notifier # want: ledger: the URL cannot be parsed: expected postgres://user:password@host:port/database
claims: redis+ring://:hunter2@redis # want: claims: redis URL: the scheme must be one of redis://, rediss://, redis+sentinel://, redis+cluster://
retention: {records: 3w} # want: retention.records: invalid retention period "3w": must be a duration of at least 24h, such as 2160h
