only: [] # want: only: has no entries; add one, or remove the field to allow every address
api_keys:
  - name: shop
    tenant: shop
    scopes: [send]
    sha256: 2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae
    types: [] # want: api_keys[0].types: has no entries; add one, or remove the field to allow every message type
