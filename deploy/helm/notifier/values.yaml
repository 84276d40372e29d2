# See docs/kubernetes.md, and ../example.yaml for a complete set of values.

# Required. No image is published: build deploy/Dockerfile and push it to your registry.
image: {repository: "", tag: ""}
imagePullSecrets: []

# "sqlite" runs one pod with a volume. "postgres" runs several on your Postgres and Redis.
mode: sqlite

# The contents of notifier.yaml. api_keys is required. The chart sets listen, ledger,
# claims and watch.
config: {}

# Policies and templates, by their path relative to notifier.yaml.
files: {}

# Names of existing Secrets. Each of their keys becomes a file beside notifier.yaml.
secrets: []

sqlite:
  size: 10Gi
  # Use block storage, not a network file system. Empty selects the default class.
  storageClass: ""

postgres:
  replicas: 3
  # Required. An existing Secret with the keys ledger-url and redis-url.
  secret: ""
  # If the nodes use a restricted role: a Secret with the database owner's ledger-url,
  # the contents of deploy/roles.sql, and an image with psql to apply it.
  ownerSecret: ""
  rolesSQL: ""
  psqlImage: postgres:15
  # Runs "notifier migrate -finish" if it equals image.tag. This prevents a rollback.
  finishUpgrade: ""

resources:
  requests: {cpu: 100m, memory: 256Mi}
# Environment variables of the server, such as OTEL_EXPORTER_OTLP_ENDPOINT.
env: []
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
