package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/tools/apiclient"
)

// resolve records whether a delivery was sent, as determined by an operator.
func (c command) resolve(ctx context.Context, p *process, args []string) error {
	a := c.newAct(p)
	sent := a.parsed.Bool("sent", false, "mark the delivery as sent")
	notSent := a.parsed.Bool("not-sent", false, "mark the delivery as not sent, which allows a redrive under claim_first")
	again := a.parsed.Bool("redrive", false, "with -not-sent: also redrive the delivery")
	force := a.parsed.Bool("force", false, "resolve an unknown delivery within an hour of its attempt, although the provider may still report the outcome")
	expires := a.expires()
	a.defineIncludeRedrives()
	if err := a.parse(args, notifier.DeliveryPrefix); err != nil {
		return err
	}
	switch {
	case *sent == *notSent:
		return wrongUsage("resolve: specify exactly one of -sent or -not-sent")
	case *again && *sent:
		return wrongUsage("resolve: -redrive requires -not-sent")
	case len(expires) > 0 && !*again:
		return wrongUsage("resolve: -expires requires -redrive")
	case a.includeRedrivesBefore != "" && !*again:
		return wrongUsage("resolve: -include-redrives-before requires -redrive")
	}
	body := map[string]any{"sent": *sent}
	if *again {
		body["redrive"] = true
	}
	if *force {
		body["force"] = true
	}
	expires.into(body)
	if a.id == "" {
		return a.onAll(ctx, "/v1/resolutions", body)
	}
	return a.resolveOne(ctx, body)
}

// resolveOne settles the delivery that is named, and prints it as it stands then.
func (a *act) resolveOne(ctx context.Context, body map[string]any) error {
	var d struct {
		notifier.DeliveryState
		Redrivable bool                    `json:"redrivable"`
		Redriven   *notifier.DeliveryState `json:"redriven"`
	}
	got, err := a.post(ctx, "/v1/deliveries/"+a.id+"/resolve", body, &d)
	if err != nil || a.printedJSON(got) {
		return err
	}
	printDelivery(a.p.stdout, &d.DeliveryState, "")
	if d.Redriven != nil {
		printDelivery(a.p.stdout, d.Redriven, "")
	}
	if d.Redrivable {
		fmt.Fprintf(a.p.stdout, "  to resend it, run: notifier redrive %s\n", d.ID)
	}
	return nil
}

// redrive has deliveries sent again.
func (c command) redrive(ctx context.Context, p *process, args []string) error {
	a := c.newAct(p)
	expires := a.expires()
	a.defineIncludeRedrives()
	if err := a.parse(args, notifier.DeliveryPrefix); err != nil {
		return err
	}
	body := map[string]any{}
	expires.into(body)
	if a.id == "" {
		return a.onAll(ctx, "/v1/redrives", body)
	}
	var d notifier.DeliveryState
	got, err := a.post(ctx, "/v1/deliveries/"+a.id+"/redrive", body, &d)
	if err != nil || a.printedJSON(got) {
		return err
	}
	if *a.dryRun {
		fmt.Fprintln(p.stdout, "dry run: the delivery can be redriven")
	}
	printDelivery(p.stdout, &d, "")
	return nil
}

// expiry is the -expires of what is sent again; empty: that of the notification.
type expiry map[string]string

func (a *act) expires() expiry {
	e := expiry{}
	a.parsed.Func("expires", "the expiry `time` of the new delivery, such as 2026-12-01T09:00:00Z or 2h for two hours from now; required if the original has expired", func(s string) error {
		at, err := parseTime(s, time.Now(), future)
		e["expires_at"] = at.Format(time.RFC3339Nano)
		return err
	})
	return e
}

func (e expiry) into(body map[string]any) {
	for name, at := range e {
		body[name] = at
	}
}

// printedJSON prints the answer as it came where that was asked for.
func (a *act) printedJSON(got *apiclient.Answer) bool {
	if *a.asJSON {
		fmt.Fprintf(a.p.stdout, "%s\n", got.Body)
	}
	return *a.asJSON
}
