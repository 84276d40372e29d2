package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

// cancel cancels pending deliveries and prevents retries of those in flight.
func (c command) cancel(ctx context.Context, p *process, args []string) error {
	a := c.newAction(p)
	key := a.flags.String("key", "", "cancel the notification with this idempotency `key`")
	a.flags.StringVar(&a.home, "home", "", homeUsage)
	if err := a.parse(args, notifier.IDPrefix, key); err != nil {
		return err
	}
	switch {
	case a.id != "":
		return a.printCancelled(a.cancelByID(ctx))
	case *key != "":
		return a.printCancelled(a.post(ctx, "/v1/cancellations", map[string]any{"key": *key}, new(struct{})))
	}
	return a.applyToFilter(ctx, "/v1/cancellations", map[string]any{})
}

func (a *action) cancelByID(ctx context.Context) (*response, error) {
	cl, err := a.connect()
	if err != nil {
		return nil, err
	}
	q := url.Values{}
	if *a.why != "" {
		q.Set("why", *a.why)
	}
	if a.home != "" {
		q.Set("home", a.home)
	}
	if *a.dryRun {
		q.Set("dry_run", "true")
	}
	path := "/v1/notifications/" + a.id
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	return cl.call(ctx, http.MethodDelete, path, nil, nil, 0)
}

func (a *action) printCancelled(got *response, err error) error {
	if err != nil || a.printIfJSON(got) {
		return err
	}
	var n struct {
		ID         string
		Replaced   int
		Deliveries []struct {
			ID, Channel, Address, Result string
			State                        notifier.State
			Reason                       notifier.Reason
			PossibleEffects              int `json:"possible_effects"`
		}
	}
	if err := json.Unmarshal(got.Body, &n); err != nil || n.ID == "" {
		return errors.New("cannot parse the response; check that the server runs this version of notifier")
	}
	for _, d := range n.Deliveries {
		word := ""
		switch {
		case d.Result != "cancelled":
			word = "too late: "
		case *a.dryRun:
			word = "would be cancelled: "
		}
		fmt.Fprintf(a.p.stdout, "%s  %s  %s  %s%s  %s that may have arrived\n", phrase.Printable(d.ID), phrase.Printable(d.Channel), phrase.Printable(d.Address), word,
			phrase.WithReason(phrase.Printable(string(d.State)), d.Reason), phrase.Count(d.PossibleEffects, "request"))
	}
	if n.Replaced > 0 {
		fmt.Fprintln(a.p.stdout, describeReplaced(n.Replaced))
	}
	return nil
}
