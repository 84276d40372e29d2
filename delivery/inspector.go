package delivery

import "github.com/notifier/notifier/internal/engine/admin"

// NewInspector returns the service for dashboard.Config.Inspector. It uses e's ledger and accounts.
func NewInspector(e *Engine) *admin.Service { return e.admin }
