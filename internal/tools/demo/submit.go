package demo

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/tools/stage"
)

// post sends a message once under the given idempotency key.
func (d *demo) post(ctx context.Context, key string, m *client.Message) (client.Accepted, error) {
	keyed := *m
	keyed.Key = key
	accepted, err := d.API.Send(ctx, keyed)
	if err != nil {
		err = fmt.Errorf("send %s %q: %w", m.Type, key, err)
	}
	return accepted, err
}

// recordIntent remembers the notification of an idempotency key, and counts its replays.
func (d *demo) recordIntent(key string, m *client.Message, accepted client.Accepted) *intent {
	in := d.byKey[key]
	if in == nil {
		in = &intent{key: key, typ: m.Type, id: accepted.ID}
		d.byKey[key], d.intents = in, append(d.intents, in)
	}
	d.expect(in.id == accepted.ID, "idempotency key %q created two notifications, %s and %s", key, in.id, accepted.ID)
	if accepted.Replayed {
		in.repeats++
	}
	return in
}

// send submits a message under a new idempotency key.
func (d *demo) send(ctx context.Context, key string, m *client.Message) (*intent, error) {
	accepted, err := d.post(ctx, key, m)
	if err != nil {
		return nil, err
	}
	d.expect(!accepted.Replayed, "a new request was treated as a replay")
	return d.recordIntent(key, m, accepted), nil
}

// totals are the counts that the client, the ledger and the metrics must agree on.
type totals struct{ accepted, repeats, failedAssertions float64 }

func (d *demo) addMetrics(ctx context.Context, to *totals) error {
	metrics, err := d.Metrics(ctx)
	if err != nil {
		return fmt.Errorf("read the metrics: %w", err)
	}
	for lines := bufio.NewScanner(bytes.NewReader(metrics)); lines.Scan(); {
		name, value, ok := strings.CutLast(lines.Text(), " ")
		if !ok || strings.HasPrefix(name, "#") {
			continue
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return fmt.Errorf("read the metric %s: %w", name, err)
		}
		switch family, labels, _ := strings.Cut(name, "{"); {
		case family == "notifier_accepted_total":
			to.accepted += v
		case family == "notifier_repeats_total" && strings.Contains(labels, `hop="api"`):
			to.repeats += v
		case family == "notifier_assertions_failed_total":
			to.failedAssertions += v
		}
	}
	return nil
}

// awaitFinalStates waits for notifications to finish. Unless quiet is set, it prints their provider
// requests as they occur, and then their final states.
func (d *demo) awaitFinalStates(ctx context.Context, quiet bool, intents ...*intent) ([]*notifier.Notification, error) {
	watch := d.newProviderLogPrinter(intents)
	if quiet {
		watch = func() error { return nil }
	}
	ended := make([]*notifier.Notification, len(intents))
	err := d.Until(ctx, "all deliveries finish", func() (bool, error) {
		for i, in := range intents {
			if ended[i] != nil && ended[i].State.Finished() {
				continue
			}
			n, err := d.API.Get(ctx, in.id)
			if err != nil {
				return false, err
			}
			if ended[i] = n; !n.State.Finished() {
				err := watch()
				d.out.printWaiting(fmt.Sprintf("%s (still %s)", in.key, n.State))
				return false, err
			}
		}
		// Providers log a request before the ledger records its outcome, so the log is complete.
		return true, watch()
	})
	if err != nil || quiet {
		return ended, err
	}
	for _, n := range ended {
		for j := range n.Deliveries {
			d.out.printEvent(byNotifier, "%s", formatDelivery(&n.Deliveries[j]))
		}
	}
	return ended, nil
}

// newProviderLogPrinter returns a function that prints the new provider log entries of some notifications.
func (d *demo) newProviderLogPrinter(intents []*intent) func() error {
	p := newRequestPrinter(d.out, intents)
	return func() error {
		entries, err := d.Log()
		if err != nil {
			return err
		}
		p.printNew(entries)
		return nil
	}
}

// requestPrinter prints and numbers the provider requests of some notifications. The fence cannot serve as the number,
// because it also advances when a lease ends without a request.
type requestPrinter struct {
	out           *printer
	notifications map[notifier.ID]bool
	// read counts the entries that have been read from each provider's log.
	read map[string]int
	// requests counts the printed requests of each delivery.
	requests map[string]int
}

func newRequestPrinter(out *printer, intents []*intent) *requestPrinter {
	p := &requestPrinter{out: out, notifications: map[notifier.ID]bool{}, read: map[string]int{}, requests: map[string]int{}}
	for _, in := range intents {
		p.notifications[in.id] = true
	}
	return p
}

// printNew prints the entries that were added to the providers' logs since the last call.
func (p *requestPrinter) printNew(entries []simulate.Entry) {
	position := map[string]int{}
	for i := range entries {
		e := &entries[i]
		who := byProvider
		if e.Account == stage.BackupAccount {
			who = byBackup
		}
		position[who]++
		if position[who] <= p.read[who] {
			continue
		}
		p.read[who]++
		if id, err := notifier.ParseDeliveryID(e.Delivery); err == nil && p.notifications[id.Notification] {
			p.requests[e.Delivery]++
			p.out.printEventAt(e.Time, who, "%s", formatRequest(e, p.requests[e.Delivery]))
		}
	}
}

func formatRequest(e *simulate.Entry, number int) string {
	result := "rejected (" + e.Answer + ")"
	switch {
	case e.TookEffect && e.Answer == "none":
		result = "accepted, but the response is lost"
	case e.TookEffect:
		result = "accepted (" + e.Answer + ")"
	}
	return fmt.Sprintf("%s request %d: %s", describeChannel(notifier.Channel(e.Channel)), number, result)
}

// describeChannel returns a channel's name for readers who do not know the push providers.
func describeChannel(c notifier.Channel) string {
	if c == notifier.ChannelAPNs {
		return "push"
	}
	return string(c)
}

func formatDelivery(s *notifier.DeliveryState) string {
	return describeChannel(s.Channel) + " outcome: " + formatAttempts(s)
}

// formatAttempts summarizes a delivery: the outcomes of its attempts, with consecutive equal ones
// merged, and its final state if that differs from the last outcome.
func formatAttempts(s *notifier.DeliveryState) string {
	var parts []string
	for i := range s.Attempts {
		a := &s.Attempts[i]
		outcome := a.Outcome
		if outcome == notifier.OutcomeInvalidAddress.String() {
			outcome = notifier.OutcomeRejected.String() // the reason already names the address
		}
		parts = append(parts, phrase.WithReason(outcome, a.Reason))
	}
	if end := phrase.WithReason(string(s.State), s.Reason); len(parts) == 0 || parts[len(parts)-1] != end {
		parts = append(parts, end)
	}
	return strings.Join(countRuns(parts), ", then ")
}

// countRuns replaces each run of equal strings with one that states the count.
func countRuns(parts []string) (merged []string) {
	for len(parts) > 0 {
		n := 1
		for n < len(parts) && parts[n] == parts[0] {
			n++
		}
		text := parts[0]
		if n > 1 {
			text = fmt.Sprintf("%d × %s", n, text)
		}
		merged, parts = append(merged, text), parts[n:]
	}
	return merged
}
