package api

import "path"

// pathAdvice returns the next step for a path that other services have, or "".
func pathAdvice(guess string) string {
	switch path.Base(guess) {
	case "send":
		return "send with POST /v1/notifications"
	case "batch", "bulk":
		return "send a batch with POST /v1/batches"
	case "cancel":
		return "cancel with DELETE /v1/notifications/{id}"
	case "retry":
		return "retry with POST /v1/deliveries/{id}/redrive"
	case "webhooks", "subscriptions":
		return "receive events by setting tenants.TENANT.events.url in notifier.yaml"
	case "health", "ready", "ping":
		return "check the server with GET /readyz"
	}
	return ""
}
