package delivery

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/stats"
)

// RecordRejection adds a send that an API refused to e's metrics, statistics and log. apiKey is the
// name of the caller's key. It, tenant and typ are empty if unknown.
func RecordRejection(e *Engine, tenant, apiKey, typ string, err *notifier.Error) {
	e.stats.RecordRejection(stats.Rejection{Tenant: tenant, APIKey: apiKey, Type: typ, TypeLabel: e.typeLabel(typ), Err: err})
}
