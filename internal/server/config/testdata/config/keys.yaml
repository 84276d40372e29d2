api_keys:
  - {name: a, tenant: shop, scopes: [send], sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08}
  - {name: a, tenant: shop, scopes: [send], sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08} # want: api_keys[1].name: duplicate API key name "a": names must be unique # want: api_keys[1].sha256: duplicate API key: another entry has the same hash
  - {name: c, tenant: bank, scopes: [send], sha256: 9F86D081884C7D659A2FEAA0C55AD015A3BF4F1B2B0B822CD15D6C15B0F00A08} # want: api_keys[2].sha256: duplicate API key: another entry has the same hash
  - name: b
    tenant: shop
    scopes: [admin] # want: api_keys[3].scopes[0]: unknown scope "admin"; allowed: send, read, operate, events, metrics, support, export
    sha256: abc # want: api_keys[3].sha256: must be the SHA-256 hash of the API key, as 64 hex digits
