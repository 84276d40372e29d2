package delivery

import "github.com/notifier/notifier/internal/engine/inspect"

// NewInspector returns the value for dashboard.Config.Inspector. It uses e's ledger and accounts.
func NewInspector(e *Engine) *inspect.Service {
	return &inspect.Service{Ledger: e.ledger, Rules: e.rules.Load}
}
