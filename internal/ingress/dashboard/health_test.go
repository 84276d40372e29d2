package dashboard

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func TestConcerns(t *testing.T) {
	t.Parallel()
	ofAccount := func(kind *status.Kind, name string) status.Problem {
		return status.New(kind, status.Subject{Account: account.Key{Channel: notifier.ChannelSMS, Name: name}})
	}
	capPause := status.New(status.PausedByCap, status.Subject{PauseID: "pau_1"})
	capPause.Tenant = "acme"
	tenantReceipts := ofAccount(status.ReceiptsStopped, "acme")
	tenantReceipts.Level = status.Blocking
	for name, tc := range map[string]struct {
		problem        status.Problem
		site, customer bool
	}{
		"the node":                    {status.New(status.RedisDown, status.Subject{}), true, true},
		"a visible account":           {ofAccount(status.AccountDegraded, "main"), true, true},
		"a hidden account":            {ofAccount(status.SuppressionSuspended, calls.HiddenAccount), false, false},
		"a missing account":           {ofAccount(status.AccountMissing, "old"), true, true},
		"the queue of a site account": {ofAccount(status.WaitingForStoppedAccount, "main"), true, false},
		"a tenant's overdue receipts": {tenantReceipts, false, false},
		"a type over all tenants":     {status.New(status.TypeFailing, status.Subject{Type: failing.Key{Type: "reset"}}), false, false},
		"the customer's pause":        {capPause, false, true},
	} {
		for tenant, want := range map[string]bool{calls.DefaultTenant: tc.site, "acme": tc.customer} {
			if got := concerns(tc.problem, &calls.Caller{Tenant: tenant}); got != want {
				t.Errorf("%s, for %s: got %t, want %t", name, tenant, got, want)
			}
		}
	}
}
