// The request body for the HTTP courier of Ory Kratos 25.4 or later. See docs/guides/identity-servers.md.
// In kratos.yml:
//
//   courier:
//     delivery_strategy: http
//     message_retries: 60   # about a minute; the default of 5 abandons a message within seconds
//     http:
//       request_config: &notifier
//         url: http://127.0.0.1:8080/v1/notifications
//         method: POST
//         headers: {Content-Type: application/json}
//         auth: {type: api_key, config: {in: header, name: Authorization, value: Bearer ntk_…}}
//         body: file:///etc/kratos/kratos.jsonnet
//     channels:
//       - {id: sms, type: http, request_config: *notifier}
//
// Kratos also retries the messages that notifier rejects. It takes ten messages from its queue at a time, so ten
// rejected ones block the queue until their retries run out.

// Set this to the output of "openssl rand -hex 32", and keep the file private.
local secret = '';
assert std.length(secret) >= 32 : 'set secret in kratos.jsonnet to at least 32 random characters';

// Jsonnet has no HMAC. The outer hash prevents length extension.
local hash(value) = std.sha256(secret + std.sha256(secret + value));

function(ctx)
  local identity = std.get(ctx.template_data, 'identity');
  local userID = if identity == null then null else std.get(identity, 'id');
  {
    // Kratos passes no message ID, and evaluates this file again for each retry.
    key: 'kratos/' + hash(std.toString([ctx.recipient, ctx.body, ctx.template_data])),
    recipient: if userID == null then hash(std.asciiLower(ctx.recipient)) else userID,
  } + if ctx.message_type == 'email' then {
    type: if std.member(['recovery_valid', 'recovery_code_valid'], ctx.template_type) then 'identity_reset' else 'identity_email',
    to: { email: ctx.recipient },
    data: { subject: ctx.subject, html: std.get(ctx, 'html_body', ''), text: ctx.body },
  } else {
    type: 'identity_sms',
    to: { sms: ctx.recipient },
    data: { text: ctx.body },
  }
