package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/notifier/notifier"
)

// resendRequest is the body of POST /v1/deliveries/{id}/resend.
type resendRequest struct {
	Key     string `json:"key,omitempty"`
	Address string `json:"address,omitempty"`
	Why     string `json:"why,omitempty"`
	DryRun  bool   `json:"dry_run,omitempty"`
}

// resend sends a delivery's stored content as a new notification.
func (c command) resend(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	server := serverFlag(f)
	var r resendRequest
	f.StringVar(&r.Key, "key", "", "the idempotency `key`, such as a ticket number; a retry with the same key sends nothing")
	f.Func("address", "send to this email `address` or phone number instead, if the policy allows it", func(s string) error {
		if !utf8.ValidString(s) {
			return errNotUTF8
		}
		if r.Address = s; strings.TrimSpace(s) == "" {
			return errors.New("must not be empty; omit the flag to use the original address")
		}
		return nil
	})
	f.StringVar(&r.Why, "why", "", "log this `text` as the reason")
	f.BoolVar(&r.DryRun, "dry-run", false, "check whether the resend is allowed without sending anything")
	wait := f.Duration("wait", 0, "wait up to this `duration` for the delivery to finish; exit with code 3 unless it was sent")
	asJSON := f.Bool("json", false, "print the response as JSON")
	got, err := c.parse(f, args, "ID")
	if err != nil {
		return err
	}
	id, err := notifier.ParseDeliveryID(got[0])
	switch {
	case err != nil:
		return usageErrorf(`resend: %q is not a delivery id such as %s…; find the id with "notifier status"`, got[0], notifier.DeliveryPrefix)
	case r.Key == "" && !r.DryRun:
		return usageErrorf("resend: -key is missing: add -key, an idempotency key that stays the same across retries, such as ticket-4711")
	case *wait < 0:
		return usageErrorf("resend: -wait %s is negative; use a duration such as 10s", *wait)
	}
	cl, err := newClient(*server, p.getenv)
	if err != nil {
		return err
	}
	path := "/v1/deliveries/" + id.String() + "/resend"
	body, _ := json.Marshal(r) // strings always encode
	if !r.DryRun {
		return cl.send(ctx, p, path, body, sendOptions{command: c.name, wait: *wait, summary: !*asJSON})
	}
	a, err := cl.call(ctx, http.MethodPost, path, nil, body, 0)
	if err != nil {
		return err
	}
	if *asJSON {
		return printDryRun(p, a.Body)
	}
	_, err = fmt.Fprintln(p.stdout, "dry run: the delivery can be resent, unless a cap, suppression or pause stops it")
	return err
}
