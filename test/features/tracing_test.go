package features

import (
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The exporter reports invalid settings on standard error, so only a test of the process sees them.
func TestTracing_MistypedHeadersAreNotLogged(t *testing.T) {
	t.Parallel()
	const token = "collectorToken"
	mistyped := []string{"Authorization: Bearer " + token, "Authorization: Basic " + token + "==", "X-Key=" + token + "%"}
	dir := e2e.WriteInstallation(t, e2e.StartProviders(t), 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	s := e2e.NewServer(t, testkit.Binary(t), dir,
		"OTEL_EXPORTER_OTLP_ENDPOINT=http://"+testkit.FreeAddress(t), "OTEL_EXPORTER_OTLP_HEADERS="+strings.Join(mistyped, ","))
	s.Start()
	if log := s.ReadLog(); strings.Contains(log, token) || !strings.Contains(log, "OTEL_EXPORTER_OTLP_HEADERS") {
		t.Errorf("want a log that names the variable and omits the token, got:\n%s", log)
	}
}
