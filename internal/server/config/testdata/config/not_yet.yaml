retention: {content: 72h} # want: retention.content: not supported yet; remove this setting
seal_keys: [abc] # want: seal_keys: not supported yet; remove this setting
only: ["*@example.com"] # want: only: not supported yet; remove this setting
