channels:
  webhook:
    public: {endpoint: "https://proxy.example.com", secrets: {default: ["${WEBHOOK_SECRET}"]}}
    number: {endpoint: "https://8.8.8.8:8443", secrets: {default: ["${WEBHOOK_SECRET}"]}}
    allowed: {endpoint: "https://10.1.2.3:8443", allow_private: true, secrets: {default: ["${WEBHOOK_SECRET}"]}}
    ten:
      endpoint: https://10.1.2.3:8443 # want: warning: channels.webhook.ten.endpoint: 10.1.2.3:8443 is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
      secrets: {default: ["${WEBHOOK_SECRET}"]}
    six:
      endpoint: https://[fd00::1] # want: warning: channels.webhook.six.endpoint: [fd00::1] is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
      secrets: {default: ["${WEBHOOK_SECRET}"]}
    self:
      endpoint: https://LocalHost:2443 # want: warning: channels.webhook.self.endpoint: LocalHost:2443 is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
      secrets: {default: ["${WEBHOOK_SECRET}"]}
    compose:
      endpoint: https://simulator # want: warning: channels.webhook.compose.endpoint: simulator is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
      secrets: {default: ["${WEBHOOK_SECRET}"]}
    cluster:
      lookup_url: https://hooks.shop.svc.cluster.local/{id} # want: warning: channels.webhook.cluster.lookup_url: hooks.shop.svc.cluster.local is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
      secrets: {default: ["${WEBHOOK_SECRET}"]}
  email:
    main: {smtp: "smtp://user:${PASSWORD}@mail:587", from: "no-reply@example.com"}
    relay: {smtp: "smtp://user:${PASSWORD}@mail:587", endpoint: "smtp://127.0.0.1:2525", from: "no-reply@example.com"}
    api:
      provider: postmark
      api_key: ${PASSWORD}
      from: no-reply@example.com
      endpoint: https://127.0.0.1:2080 # want: warning: channels.email.api.endpoint: 127.0.0.1:2080 is a private address, so requests to it are blocked; to allow them, set allow_private: true on this account
