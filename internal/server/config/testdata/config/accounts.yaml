channels:
  apns:
    Shop: # want: channels.apns.Shop: invalid account name: must be 1 to 64 characters from a-z, 0-9, - and _, starting with a letter or digit # want: channels.apns.Shop.key_file: is required: set key_file to the path of the AuthKey .p8 file, or key to its content
      key_id: short # want: channels.apns.Shop.key_id: invalid key ID "short": must be 10 characters from A-Z and 0-9
      team_id: ABCDE12345
      topic: com.example.app
      environment: test # want: channels.apns.Shop.environment: invalid environment "test": must be production or sandbox
  email:
    main:
      smtp: "http://user:${PASSWORD}@mail" # want: channels.email.main.smtp: is not of the form smtp://user:password@host:587
      from: nobody # want: channels.email.main.from: 
  webhook:
    out:
      endpoint: http://proxy # want: channels.webhook.out.endpoint: must use https unless the account sets allow_private: true
      secrets: {default: [whsec_x]} # want: channels.webhook.out.secrets.default[0]: must be base64 after whsec_
    proxy:
      endpoint: https://user:hunter2@proxy # want: channels.webhook.proxy.endpoint: must not contain credentials, a query or a fragment: expected https://host:port/path
      secrets: {default: ["${WEBHOOK_SECRET}"]}
