retention:
  records: 24h
  content: 1w # want: retention.content: invalid retention period "1w": must be a duration of at least 1h, such as 168h
seal_keys: [abc] # want: seal_keys: notifier does not encrypt stored content; remove this setting, keep the ledger on encrypted storage and set retention.content
