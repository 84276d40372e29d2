listen: {http: "127.0.0.1:8080", grpc: "", admin: ""}
tls: {cert_file: "", key_file: "", client_ca_file: ""}
public_url: ""
seal_keys: []
tenants: {}
