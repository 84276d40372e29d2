listen: "127.0.0.1:8080" # want: listen: "127.0.0.1:8080" is not a mapping of fields, such as {http: …, grpc: …, admin: …}
policies: [a, b] # want: policies: a list is not a string
api_keys: 3 # want: api_keys: 3 is not a list, such as [a, b]
