only: ["*@example.com"] # want: only: not supported yet; remove this setting
