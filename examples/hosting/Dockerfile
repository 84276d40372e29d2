# An image for a platform that provides PORT, DATABASE_URL and REDIS_URL. Push notifier's image to
# your registry, and put this file and notifier.yaml beside your policies and templates.
#
# - Keep a node running. On Fly.io, set auto_stop_machines = "off".
# - Set the stop timeout to 45 seconds: kill_timeout on Fly.io, maxShutdownDelaySeconds on Render,
#   or RAILWAY_DEPLOYMENT_DRAINING_SECONDS on Railway.
# - Send email through an HTTP API, because some plans block SMTP.
# - Render needs amd64, so on an ARM machine, build both images with --platform linux/amd64.
# - Avoid Redis plans that charge per command, because an idle node keeps polling.
#
# A single node needs neither Postgres nor Redis. Mount a disk that user 65532 can write to at
# /var/lib/notifier, remove "claims", and set "ledger: sqlite:/var/lib/notifier/notifier.db". Remove
# -migrate after the first deployment, or a missing disk starts an empty ledger, without your opt-outs.
FROM REGISTRY/notifier:TAG
COPY --chown=65532 notifier.yaml ./
COPY --chown=65532 policies policies
COPY --chown=65532 templates templates
CMD ["serve", "-migrate"]
