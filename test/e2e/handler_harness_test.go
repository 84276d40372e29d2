package e2e

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// newEngineHandler returns the HTTP API of an engine in the test process, without API keys. metrics may be nil.
func newEngineHandler(engine *delivery.Engine, metrics prometheus.Registerer) http.Handler {
	return api.NewHandler(api.Config{Config: calls.Config{
		Accepter:   engine,
		Backend:    engineBackend{Engine: engine},
		Ring:       calls.NewKeyring(nil),
		Registerer: metrics,
		Log:        slog.New(slog.DiscardHandler),
	}})
}

// engineBackend serves the calls that an engine implements. The calls that need a server panic.
type engineBackend struct {
	*delivery.Engine
	serverCalls
}

// serverCalls embeds the interface one level deeper than the engine, so that the engine's methods take precedence.
type serverCalls struct{ calls.Backend }

func (engineBackend) RecordRejection(_, _, _ string, _ *notifier.Error) {}
