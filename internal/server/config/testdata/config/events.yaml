tenants:
  a: {events: {}}
  b: {events: {allow_private: true}} # want: tenants.b.events.url: is required with the other webhook settings; use events: {} for a feed without webhooks
  c: {events: {url: "https://example.com"}} # want: tenants.c.events.secret: is required with url: use whsec_ followed by 32 random bytes in base64
  d:
    events:
      url: http://example.com # want: tenants.d.events.url: must use https unless allow_private is true
      secret: hunter2 # want: tenants.d.events.secret: must start with whsec_
  e:
    events:
      url: example.com # want: tenants.e.events.url: must be an http or https URL such as https://example.com/hook
      secret: ${UNSET_SECRET} # want: tenants.e.events.secret: the environment variable UNSET_SECRET is not set
api_keys:
  - {name: a, tenant: a, scopes: [events], sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
  - {name: b, tenant: b, scopes: [events], sha256: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
  - {name: c, tenant: c, scopes: [events], sha256: cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc}
  - {name: d, tenant: d, scopes: [events], sha256: dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd}
  - {name: e, tenant: e, scopes: [events], sha256: eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee}
