package config

import "testing"

func TestOutboxAndHeartbeat_Errors(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{
		"outbox: {keep: 1h}":                              "outbox.source: is required",
		"outbox: {source: 'nats://broker/stream'}":        "the scheme must be postgres",
		"outbox: {source: 'postgres://db/app', keep: 0s}": "outbox.keep: must be positive",
		"heartbeat_url: heartbeat.example.com/id":         "heartbeat_url: must be an HTTP or HTTPS URL",
	} {
		t.Run(setting, func(t *testing.T) {
			wantUnusable(t, loadEmailProject(t, map[string]string{FileName: setting + "\n" + realRelay}), want)
		})
	}
}
