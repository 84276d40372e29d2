package delivery

import "github.com/notifier/notifier/internal/engine/fanouts"

// NewFanouts returns the fan-out service for api.Config.Fanouts. It uses e's ledger and policies.
func NewFanouts(e *Engine) *fanouts.Service { return fanouts.New(e.ledger, e.rules.Load, e.log) }
