package calls

import (
	"context"

	"github.com/notifier/notifier"
)

// dryRunner is an optional capability of a Reader. It is separate from Accepter, so that an
// implementation without it cannot mistake a dry run for a send.
type dryRunner interface {
	DryRun(ctx context.Context, req notifier.Request) (*notifier.Notification, []notifier.Content, error)
}

// DryRun authorizes a request like Accept. It returns the notification that would be stored, and
// the content of each delivery.
func (d *Desk) DryRun(ctx context.Context, who *Caller, req notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	runner, ok := d.Reader.(dryRunner)
	if !ok {
		return nil, nil, &notifier.Error{Code: notifier.CodeUnsupportedField, Field: "dry_run", Message: "this server does not support dry runs"}
	}
	if err := who.MayType(req.Type); err != nil {
		return nil, nil, err
	}
	if err := d.checkHome(who, req.Home); err != nil {
		return nil, nil, err
	}
	req.Tenant = who.Tenant
	n, contents, err := runner.DryRun(ctx, req)
	return n, contents, who.among(err)
}
