package service

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/server/config"
)

func (s *Service) openEvents(ctx context.Context, tenants map[string]config.Tenant, metrics prometheus.Registerer) (*events.Service, error) {
	return events.Open(ctx, events.Config{Ledger: s.stores.ledger, Tenants: eventWebhooks(tenants), Registerer: metrics, Log: s.log})
}

func eventWebhooks(tenants map[string]config.Tenant) map[string]events.Webhook {
	feeds := map[string]events.Webhook{}
	for name, t := range tenants {
		if t.Events != nil {
			feeds[name] = events.Webhook(*t.Events)
		}
	}
	return feeds
}
