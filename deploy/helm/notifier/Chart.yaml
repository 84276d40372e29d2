apiVersion: v2
name: notifier
description: At-most-once or at-least-once delivery of push notifications, email, SMS and webhooks
home: https://github.com/notifier/notifier
version: 0.22.0
# The image has no shell, so the preStop hook uses the sleep action of Kubernetes 1.30.
kubeVersion: ">=1.30.0-0"
