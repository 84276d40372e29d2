# Example values for one webhook type. docs/operations/kubernetes.md creates the Secret.
image: {repository: registry.example.com/notifier, tag: "1.0.0"}
secrets: [notifier]
config:
  retention: {content: 168h, records: 2160h}   # 7 and 90 days after a notification finishes
  api_keys:
    - {name: orders, tenant: default, scopes: [send, read], sha256: "file:orders.sha256"}
  channels:
    webhook:
      out: {secrets: {default: ["file:webhook.secret"]}}
files:
  policies/hello.yaml: |
    order: send_first
    expires_after: 1h
    channels: [{channel: webhook}]
    data: {name: {required: true, example: Ann}}
    caps: [{name: hellos, limit: 20, window: 1m, then: defer}]
  templates/hello/webhook.yaml: |
    body: {text: "Hello, {{.name}}"}
