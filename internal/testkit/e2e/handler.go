package e2e

import (
	"log/slog"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/api"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/ledger/sqlite"
	"github.com/notifier/notifier/policy"
)

// NewIdleEngine returns an engine that has no policies and does not run. metrics may be nil.
func NewIdleEngine(t *testing.T, metrics prometheus.Registerer) *delivery.Engine {
	t.Helper()
	ledger, err := sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	RequireNoError(t, err)
	t.Cleanup(func() {
		if err := ledger.Close(); err != nil {
			t.Error(err)
		}
	})
	engine, err := delivery.New(delivery.Config{Ledger: ledger, Policies: new(policy.Set), Registerer: metrics})
	RequireNoError(t, err)
	return engine
}

// NewEngineHandler returns the HTTP API of an engine in the test process, without API keys. metrics may be nil.
func NewEngineHandler(engine *delivery.Engine, metrics prometheus.Registerer) http.Handler {
	return api.NewHandler(api.Config{Config: calls.Config{
		Accepter:   engine,
		Backend:    engine.Operations(),
		Ring:       calls.NewKeyring(nil),
		Registerer: metrics,
		Log:        slog.New(slog.DiscardHandler),
	}})
}
