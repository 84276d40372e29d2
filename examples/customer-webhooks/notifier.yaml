listen: {http: "127.0.0.1:8080"}
retention: {content: 168h, records: 2160h}   # a failed event can be redriven for 7 days
channels:
  webhook:
    customers:
      secrets:
        default: ["file:webhook.secret"]     # required, but no customer gets it
        "endpoints/*": ["file:root.secret"]
      max_in_flight: 400                     # leaves room beside slow and hanging receivers
      allow_private: true                    # only for the local receiver
