# Runs your application's tests against a server with simulated providers. Copy this file beside your
# tests' Dockerfile, build notifier's image, and run "notifier init -simulated simulated".
#
# The simulator has no authentication and listens on loopback, so the services share one network
# namespace. The tests reach the API at 127.0.0.1:8080 and the inbox at 127.0.0.1:2080.
services:
  simulator:
    image: notifier
    command: [simulate, -dir, .]
    user: "1000:1000" # the owner of ./simulated
    volumes: ["./simulated:/etc/notifier"]
  notifier:
    extends: {service: simulator}
    command: [serve, -migrate]
    network_mode: service:simulator
    stop_grace_period: 45s
  tests:
    build: .
    network_mode: service:simulator
    depends_on: [notifier]
