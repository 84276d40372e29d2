package features

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
)

// dayFeeds is the tenants' event consumer. largestTenant polls its feed, and every tenth tenant receives webhooks.
// In a lived-in installation, the receiver of badTenant always fails.
type dayFeeds struct {
	day *day
	url string

	mu sync.Mutex
	// events has an entry for each tenant whose consumer works.
	events map[string][]notifier.Event
}

func newDayFeeds(d *day) *dayFeeds {
	f := &dayFeeds{day: d, events: map[string][]notifier.Event{largestTenant: nil}}
	for i := 1; i < dayScale.tenants; i += 10 {
		f.events[numberedTenant(i)] = nil
	}
	receiver := httptest.NewServer(f)
	d.t.Cleanup(receiver.Close)
	f.url = receiver.URL
	return f
}

// config returns the "tenants" section of the configuration.
func (f *dayFeeds) config() string {
	webhook := fmt.Sprintf("{events: {url: %q, secret: %q, allow_private: true}}", f.url, f.day.sim.Files().WebhookSecret)
	var b strings.Builder
	fmt.Fprintf(&b, "tenants:\n  %s: {events: {}}\n  %s: %s\n", largestTenant, badTenant, webhook)
	for tenant := range f.events {
		if tenant != largestTenant {
			fmt.Fprintf(&b, "  %s: %s\n", tenant, webhook)
		}
	}
	return b.String()
}

func (f *dayFeeds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hook, err := client.VerifyEvents(r, f.day.sim.Files().WebhookSecret)
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	case hook.Tenant == badTenant && f.day.livedIn:
		w.WriteHeader(http.StatusInternalServerError)
	default:
		f.consume(hook.Tenant, hook.Events)
	}
}

// startPolling follows the feed of largestTenant until the test ends.
func (f *dayFeeds) startPolling() {
	t := f.day.t
	var poller sync.WaitGroup
	t.Cleanup(poller.Wait)
	poller.Go(func() {
		err := f.day.newClient(largestTenant).FollowEvents(t.Context(), "", func(page *notifier.EventPage) error {
			f.consume(largestTenant, page.Events)
			return nil
		})
		if t.Context().Err() == nil && f.day.livedIn {
			t.Errorf("follow the events of %s: %v", largestTenant, err)
		}
	})
}

// consume stores new events. They must arrive in order and without gaps, but may be duplicated.
func (f *dayFeeds) consume(tenant string, events []notifier.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range events {
		seen := f.events[tenant]
		switch next := int64(len(seen)) + 1; {
		case e.Sequence == next:
			f.events[tenant] = append(seen, e)
		case e.Sequence > next || seen[e.Sequence-1].ID != e.ID:
			f.day.t.Errorf("%s expected event %d, but got %+v", tenant, next, e)
		}
	}
}

// check waits until the consumers have the final state of every finished delivery of their tenants.
func (f *dayFeeds) check(notifications []notifier.Notification) {
	var problems []string
	caughtUp := testkit.Within(testkit.Timeout, func() bool {
		problems = f.compare(notifications)
		return len(problems) == 0
	})
	if !caughtUp {
		f.day.t.Errorf("%d deliveries have wrong or missing events, such as %s", len(problems), problems[0])
	}
}

func (f *dayFeeds) compare(notifications []notifier.Notification) (problems []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	messages := f.day.messagesByID()
	last := map[notifier.DeliveryID]notifier.Event{}
	for tenant, events := range f.events {
		for _, e := range events {
			last[e.Delivery] = e
			if m := messages[e.Notification]; m != nil && m.tenant != tenant {
				problems = append(problems, fmt.Sprintf("%s of %s, whose event reached %s", e.Delivery, m.tenant, tenant))
			}
		}
	}
	for _, n := range notifications {
		m := messages[n.ID]
		if _, consumes := f.events[m.tenant]; !consumes {
			continue
		}
		key := n.Key
		if n.ResendOf != (notifier.DeliveryID{}) {
			key = m.Key
		}
		for _, d := range n.Deliveries {
			e := last[d.ID]
			// An erasure cancels first, and a consumer can read that event before the key is erased.
			precedesErasure := d.Reason == notifier.ReasonForgotten && e.Key == m.Key
			matches := e.State == d.State && e.Reason == d.Reason && (cmp.Or(e.OriginalKey, e.Key) == key || precedesErasure)
			if d.State.Finished() && !matches {
				problems = append(problems, fmt.Sprintf("%s, which is %s (%s) and has the last event %+v", d.ID, d.State, d.Reason, e))
			}
		}
	}
	return problems
}
