# A value that cannot be read is reported once: what holds in its place is nobody's word.
channels:
  apns:
    shop:
      key_file: ../AuthKey.p8
      key_id: ABCDE12345
      team_id: ABCDE12345
      topic: 5 # want: channels.apns.shop.topic: 5 is a number, not a string; put it in quotes
      environment: [sandbox] # want: channels.apns.shop.environment: a list is not a string
  webhook:
    out:
      secrets: whsec_x # want: channels.webhook.out.secrets: the value is not a mapping, such as {NAME: …}
      final_statuses: ["404", 200] # want: channels.webhook.out.final_statuses[0]: "404" is a string because it is quoted; write 404 # want: channels.webhook.out.final_statuses[1]: invalid status 200: must be between 300 and 499, except 408, 409, 425 and 429
      max_in_flight: "40" # want: channels.webhook.out.max_in_flight: "40" is a string because it is quoted; write 40
      breaker: {after: "3", probe: 10} # want: channels.webhook.out.breaker.after: "3" is a string because it is quoted; write 3 # want: channels.webhook.out.breaker.probe: 10 is not a duration; write a number with its unit, such as "20s", "12m", "24h" or "7d"
tenants: {default: 3} # want: tenants.default: 3 is not a mapping of fields, such as {home: …, max_per_second: …, events: …}
api_keys:
  - name: 5 # want: api_keys[0].name: 5 is a number, not a string; put it in quotes
    sha256: 12 # want: api_keys[0].sha256: 12 is a number, not a string; put it in quotes
    tenant: default
    scopes: [send]
