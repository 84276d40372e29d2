ledger: postgres://node@db/notifier
claims: redis://redis
accepted_settings:
  - fsync
  - appendonly
  - append_only # want: accepted_settings[2]: unsupported setting "append_only"; allowed: fsync, full_page_writes, synchronous_commit, synchronous_standby_names, server_version_num, statement_timeout, rights, pooler, max_locks_per_transaction, appendonly, maxmemory-policy, info
