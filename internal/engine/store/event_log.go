package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/feed"
)

// EventLog stores the tenants' event feeds. Every write is safe to retry.
type EventLog interface {
	// RegisterFeeds starts or continues the feeds of tenants. A feed stops recording if it is
	// not registered again within feed.Retention. Registrations are stored so that a node with
	// an older configuration does not discard another node's events.
	RegisterFeeds(ctx context.Context, tenants []string) error
	// PublishEvents turns up to limit recorded delivery changes, and as many unsubscribes, into events. It returns how
	// many it consumed, which is 0 while another node is publishing.
	PublishEvents(ctx context.Context, limit int) (int, error)
	// Events returns up to limit events of a registered tenant that follow cursor.
	Events(ctx context.Context, tenant, cursor string, limit int) (notifier.EventPage, error)
	// TrimEvents deletes up to limit events per tenant that are older than feed.Retention, and
	// returns their number. It keeps unacknowledged events while webhooks are being attempted.
	TrimEvents(ctx context.Context, limit int) (int, error)
	// FeedStatus returns the progress of publishing and of each tenant's webhooks.
	FeedStatus(ctx context.Context) (feed.Status, error)

	// LeasePush leases a tenant's next webhook, of up to limit events. It returns nil if no
	// events are pending or the previous lease has not expired.
	LeasePush(ctx context.Context, tenant string, limit int, lease time.Duration) (*feed.Push, error)
	// RenewPush makes the lease expire after lease. Like FailPush and AckPush, it does nothing
	// if the lease has ended or was taken over.
	RenewPush(ctx context.Context, p *feed.Push, lease time.Duration) error
	// FailPush ends the lease, records the failure and delays the next lease by retryAfter.
	FailPush(ctx context.Context, p *feed.Push, failure string, retryAfter time.Duration) error
	// AckPush ends the lease and marks its events as received.
	AckPush(ctx context.Context, p *feed.Push) error
}
