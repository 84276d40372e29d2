package lab

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/text/phrase"
)

// Counts are the numbers of notifications accepted, requests received by the provider and
// messages seen by the recipient.
type Counts struct{ Accepted, Requests, Seen int }

// result is the outcome of one scenario run.
type result struct {
	Steps   []string
	Columns []*column
}

// Differs reports whether the number of messages that the recipient saw depends on the order.
func (r *result) Differs() bool { return r.Columns[0].Actual.Seen != r.Columns[1].Actual.Seen }

// column is a scenario's result under one order, shown as a column of the page.
type column struct {
	Order    notifier.Order
	Actual   Counts
	Expected expectation
	// Requests describes how the provider handled each request.
	Requests []string
	// FinalStates has one entry per notification in the ledger.
	FinalStates []finalState
	// outage is true if each notification is a different message, sent during an outage.
	outage bool
}

// finalState is a notification's final state and the path of its dashboard page.
type finalState struct {
	Path, State string
	// Kept is true if the notification waited in the ledger until an outage ended.
	Kept bool
}

// AsExpected reports whether the actual counts match the expected ones.
func (c *column) AsExpected() bool { return c.Actual == c.Expected.Counts }

// Guarantee describes the order's guarantee. The proxy has no ledger and offers none.
func (c *column) Guarantee() string {
	switch {
	case len(c.FinalStates) == 0:
		return "does not apply to the proxy"
	case c.Order == notifier.OrderClaimFirst:
		return "at most once"
	}
	return "at least once"
}

// Outcome describes how many times the recipient saw the message, or how many messages survived an outage.
func (c *column) Outcome() string {
	if c.outage {
		return fmt.Sprintf("%d of %d kept", c.Actual.Seen, c.Actual.Accepted)
	}
	switch c.Actual.Seen {
	case 0:
		return "lost"
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprint(c.Actual.Seen, " times")
}

// Tone returns the CSS class for the outcome.
func (c *column) Tone() string {
	if c.outage {
		if c.Actual.Seen == c.Actual.Accepted {
			return "good"
		}
		return "doubt"
	}
	switch c.Actual.Seen {
	case 0:
		return "bad"
	case 1:
		return "good"
	}
	return "doubt"
}

// run runs a scenario for both orders, waits for the deliveries to finish and counts the
// results.
func (env *environment) run(ctx context.Context, s *scenario) (*result, error) {
	if s.route == byProxy && env.proxy == nil {
		if err := env.startProxy(ctx); err != nil {
			return nil, err
		}
	}
	r := env.newRound(s.route)
	if err := s.run(r, ctx); err != nil {
		return nil, err
	}
	out := &result{}
	for i, m := range r.messages {
		col := &column{Order: orders[i], Expected: s.Expectations[i], outage: len(m.kept) > 0}
		if err := r.countResults(ctx, m, col); err != nil {
			return nil, err
		}
		out.Columns = append(out.Columns, col)
	}
	out.Steps = r.steps
	return out, env.SetFaults(ctx)
}

// countResults fills c from the ledger and the provider log. The proxy has no ledger, so its
// 202 responses count as accepted notifications.
func (r *round) countResults(ctx context.Context, m *message, c *column) error {
	if r.route == byProxy {
		for _, status := range m.statuses {
			if status == http.StatusAccepted {
				c.Actual.Accepted++
			}
		}
	} else if err := r.awaitFinalStates(ctx, m, c); err != nil {
		return err
	}
	requests, err := r.providerLogEntries(m)
	c.Actual.Requests, c.Actual.Seen = len(requests), len(simulate.Collapse(requests))
	for i := range requests {
		handling := "not processed"
		if requests[i].TookEffect {
			handling = "accepted"
		}
		c.Requests = append(c.Requests, handling)
	}
	return err
}

// awaitFinalStates waits for a message's notifications to finish and records them in c.
func (r *round) awaitFinalStates(ctx context.Context, m *message, c *column) error {
	known := map[notifier.ID]bool{}
	for _, key := range m.keys {
		var n *notifier.Notification
		err := r.Until(ctx, key+" finishes", func() (ok bool, err error) {
			n, err = r.findByKey(ctx, key)
			return n != nil && n.State.Finished(), err
		})
		if err != nil {
			return err
		}
		if !known[n.ID] {
			known[n.ID] = true
			c.FinalStates = append(c.FinalStates, finalState{
				Path:  notificationPath + n.ID.String(),
				State: phrase.WithReason(string(n.State), n.Deliveries[0].Reason),
				Kept:  slices.Contains(m.kept, key),
			})
		}
	}
	c.Actual.Accepted = len(known)
	return nil
}
