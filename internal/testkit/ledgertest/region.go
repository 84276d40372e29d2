package ledgertest

import "github.com/notifier/notifier"

func (w *world) wantTenantExists(name string, want bool) {
	w.Helper()
	if got, err := w.l.HasTenant(w.ctx, name); err != nil || got != want {
		w.Errorf("HasTenant(%q) = %v, %v; want %v", name, got, err, want)
	}
}

var regionRows = []row{
	{"a tenant with a stored idempotency key is reported as present", func(w *world) {
		w.wantTenantExists(tenant, false)
		w.accept(w.newIntent("k", sendFirst, 1))
		w.wantTenantExists(tenant, true)
		w.wantTenantExists("another", false)
	}},
	{"a tenant without idempotency keys is reported as present if it has dashboard counts", func(w *world) {
		w.addTallies(me, 1, newTally(w.clock.Now(), notifier.StateSent, "", 1))
		w.wantTenantExists(tenant, true)
		w.wantTenantExists("another", false)
	}},
	{"the ledger's region cannot be changed once it is set", func(w *world) {
		for _, step := range []struct{ name, want string }{{"", ""}, {"eu", "eu"}, {"eu", "eu"}, {"us", "eu"}, {"", "eu"}} {
			if got, err := w.l.BindRegion(w.ctx, step.name); err != nil || got != step.want {
				w.Fatalf("BindRegion(%q) = %q, %v; want %q", step.name, got, err, step.want)
			}
		}
	}},
}
