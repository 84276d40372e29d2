channels:
  webhook:
    good: {proxy: "http://user:hunter2@proxy.internal:3128", secrets: {default: ["${WEBHOOK_SECRET}"]}}
    socks: {proxy: "socks5://user:hunter2@proxy.internal", secrets: {default: ["${WEBHOOK_SECRET}"]}} # want: channels.webhook.socks.proxy: invalid proxy URL: must be http://host:port or https://host:port, optionally with user:password@ before the host
  email:
    main: {proxy: "http://proxy.internal", smtp: "smtp://mail.internal", from: a@example.com} # want: channels.email.main.proxy: applies only to oauth.token_url and receipt_provider: ses, because SMTP connects directly; remove it
tenants:
  default:
    events: {proxy: "proxy.internal:3128", url: "https://example.com", secret: "${WEBHOOK_SECRET}"} # want: tenants.default.events.proxy: invalid proxy URL: must be http://host:port or https://host:port, optionally with user:password@ before the host
