package ledgertest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/storage/usage"
)

// reads maps the name of a read to its call.
type reads map[string]func(context.Context) error

func errorOf[T any](_ T, err error) error { return err }

// CheckListingLimit checks that listings wait for each other, and that urgent reads do not wait for them. The caller has
// occupied every connection that listings may use, and freeOne frees one of each kind.
func CheckListingLimit(t *testing.T, l Ledger, freeOne func()) {
	t.Helper()
	id := notifier.NewID(time.Now(), 0, [8]byte{})
	if err := l.RegisterFeeds(t.Context(), []string{tenant}); err != nil {
		t.Fatal(err)
	}
	var waiting sync.WaitGroup
	for name, list := range listings(l, id) {
		waiting.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			if err := list(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s took a connection for urgent reads: %v", name, err)
			}
		})
	}
	waiting.Wait()
	urgentReads(l, id).wantResponses(t)
	freeOne()
	listings(l, id).wantResponses(t)
}

// wantResponses runs the reads in turn. The ledger is empty, so it may respond that something was not found.
func (r reads) wantResponses(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for name, read := range r {
		err := read(ctx)
		if e, ok := errors.AsType[*notifier.Error](err); err != nil && (!ok || e.Code != notifier.CodeNotFound) {
			t.Fatalf("%s: %v", name, err)
		}
	}
}

// listings returns the reads of many rows that an API key or the dashboard can cause.
func listings(l Ledger, id notifier.ID) reads {
	ids := []notifier.ID{id}
	campaign := fanout.ID(tenant, "campaign")
	since := id.Time().Add(-time.Hour)
	suppressions := func(f notifier.SuppressionFilter) func(context.Context) error {
		f.Tenant = tenant
		f.Limit = 1
		return func(ctx context.Context) error { return errorOf(l.Suppressions(ctx, f)) }
	}
	return reads{
		"Addressees":   func(ctx context.Context) error { return errorOf(l.Addressees(ctx, tenant, ids)) },
		"CountSlow":    func(ctx context.Context) error { return errorOf(l.CountSlow(ctx, time.Minute)) },
		"CountWaiting": func(ctx context.Context) error { return errorOf(l.CountWaiting(ctx, lane.Channel, lane.Account)) },
		"CountUsage": func(ctx context.Context) error {
			return l.CountUsage(ctx, &usage.Query{Tenant: tenant}, notifier.NewID(since, 0, [8]byte{}), id, func(usage.Count) {})
		},
		"Events":         func(ctx context.Context) error { return errorOf(l.Events(ctx, tenant, "", 1)) },
		"FanoutPages":    func(ctx context.Context) error { return errorOf(l.FanoutPages(ctx, tenant, campaign)) },
		"FirstMemberKey": func(ctx context.Context) error { return errorOf(l.FirstMemberKey(ctx, tenant, campaign)) },
		"ListTenants":    func(ctx context.Context) error { return errorOf(l.ListTenants(ctx)) },
		"Notifications":  func(ctx context.Context) error { return errorOf(l.Notifications(ctx, tenant, ids)) },
		"PausesEnded":    func(ctx context.Context) error { return errorOf(l.PausesEnded(ctx, since)) },
		"RecentFanouts":  func(ctx context.Context) error { return errorOf(l.RecentFanouts(ctx, tenant, 1)) },
		"Search": func(ctx context.Context) error {
			return errorOf(l.Search(ctx, notifier.Search{Tenant: tenant, Limit: 1}))
		},
		"Tallies": func(ctx context.Context) error {
			return errorOf(l.Tallies(ctx, tally.Activity(tenant), since, time.Minute))
		},
		"Unresolved": func(ctx context.Context) error { return errorOf(l.Unresolved(ctx, tenant)) },
		"Transcripts": func(ctx context.Context) error {
			_, _, err := l.Transcripts(ctx, tenant, ids, 1)
			return err
		},
		"UsagePageEnd":       func(ctx context.Context) error { return errorOf(l.UsagePageEnd(ctx, notifier.ID{}, id, 1)) },
		"Suppressions":       suppressions(notifier.SuppressionFilter{}),
		"ended Suppressions": suppressions(notifier.SuppressionFilter{Ended: true}),
	}
}

// urgentReads returns the lookups by key, and the reads that sending needs.
func urgentReads(l Ledger, id notifier.ID) reads {
	delivery := notifier.DeliveryID{Notification: id}
	return reads{
		"Attachments": func(ctx context.Context) error { return errorOf(l.Attachments(ctx, id)) },
		"ByKey":       func(ctx context.Context) error { return errorOf(l.ByKey(ctx, tenant, "key")) },
		"Delivery": func(ctx context.Context) error {
			_, _, err := l.Delivery(ctx, delivery)
			return err
		},
		"Fanout":       func(ctx context.Context) error { return errorOf(l.Fanout(ctx, tenant, fanout.ID(tenant, "campaign"))) },
		"FeedStatus":   func(ctx context.Context) error { return errorOf(l.FeedStatus(ctx)) },
		"HasChoice":    func(ctx context.Context) error { return errorOf(l.HasChoice(ctx, "digest")) },
		"HasTenant":    func(ctx context.Context) error { return errorOf(l.HasTenant(ctx, tenant)) },
		"Lanes":        func(ctx context.Context) error { return errorOf(l.Lanes(ctx)) },
		"Notification": func(ctx context.Context) error { return errorOf(l.Notification(ctx, tenant, id)) },
		"Pauses":       func(ctx context.Context) error { return errorOf(l.Pauses(ctx)) },
		"ProviderOptOuts": func(ctx context.Context) error {
			return errorOf(l.ProviderOptOuts(ctx, notifier.ChannelSMS, "+15555550100"))
		},
		"ReturnedUnsent": func(ctx context.Context) error {
			return errorOf(l.ReturnedUnsent(ctx, me, ledger.LeaseID{ID: delivery}))
		},
		"RoutesToAdvance": func(ctx context.Context) error { return errorOf(l.RoutesToAdvance(ctx, nil, 1)) },
		"Spent": func(ctx context.Context) error {
			return l.Spent(ctx, id.Time(), func(ledger.Spent) error { return nil })
		},
		"StoredDelivery": func(ctx context.Context) error { return errorOf(l.StoredDelivery(ctx, tenant, delivery)) },
		"Unpark":         func(ctx context.Context) error { return errorOf(l.Unpark(ctx, lane, 1)) },
		"active Suppressions of an address": func(ctx context.Context) error {
			return errorOf(l.Suppressions(ctx, notifier.SuppressionFilter{Tenant: tenant, Address: "ann@example.com", Limit: 1}))
		},
		"ended Suppressions of an address": func(ctx context.Context) error {
			return errorOf(l.Suppressions(ctx, notifier.SuppressionFilter{Tenant: tenant, Address: "ann@example.com", Ended: true, Limit: 1}))
		},
	}
}
