package demo

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/tools/stage"
)

// playFailover takes the email provider down, and then brings it back.
func (d *demo) playFailover(ctx context.Context) error {
	if err := d.SetFaults(ctx, simulate.Fault{Channel: "email", Kind: simulate.FaultDropBefore}); err != nil {
		return err
	}
	d.out.printEvent(byProvider, "the main email provider drops every connection")
	account, err := d.sendDigest(ctx, "mia")
	if err != nil {
		return err
	}
	d.expect(account == stage.BackupAccount, "during the outage, the digest was sent through %q, want the backup", account)
	if err := d.SetFaults(ctx); err != nil {
		return err
	}
	d.out.printEvent(byProvider, "the main email provider recovers")
	// Wait until a probe is due, so that the next email is the probe. On a busy machine, the backup can take it first.
	if err := sleep(ctx, stage.ProbeInterval*3/2); err != nil {
		return err
	}
	for _, name := range []string{"noor", "omar", "pia", "raj", "sam"} {
		if account, err = d.sendDigest(ctx, name); err != nil || account != stage.BackupAccount {
			break
		}
	}
	d.expect(account == "main", "after the outage, the digest was sent through %q, want the main account", account)
	return err
}

// sendDigest sends a digest, checks that it caused one request, and returns the account that sent it.
func (d *demo) sendDigest(ctx context.Context, name string) (account string, err error) {
	d.out.printEvent(byClient, "weekly_digest, a claim_first type, to %s@example.com", name)
	in, err := d.send(ctx, "digest-49/"+name, digestMessage(name+"@example.com"))
	if err != nil {
		return "", err
	}
	ended, err := d.awaitFinalStates(ctx, false, in)
	if err != nil {
		return "", err
	}
	for _, a := range ended[0].Deliveries[0].Attempts {
		if a.Outcome == notifier.OutcomeSent.String() {
			account = a.Account
		}
	}
	return account, d.expectRequests(map[*intent]int{in: 1})
}

func sleep(ctx context.Context, length time.Duration) error {
	select {
	case <-time.After(length):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
