package e2e

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/servertest"
)

// The recipe removes one tenant's messages and personal data, and leaves another's alone.
func TestRecipes_RemoveCustomer(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useRedis(servertest.NewRedis(t).URL())
	r.useNewPostgres()
	r.follow("operations/nodes.md", "migrate")
	const entry = `{name: %[1]s, tenant: %[1]s, scopes: [send, read, operate], tenant_only: true, sha256: "%x"}`
	keyEntry := func(tenant string) string { return fmt.Sprintf(entry, tenant, sha256.Sum256([]byte("key-of-"+tenant))) }
	r.run("echo 'api_keys: [" + keyEntry("acme") + ", " + keyEntry("bank") + "]' >> " + configName)
	r.startNode()
	for _, tenant := range []string{"bank", "acme"} {
		r.export("NOTIFIER_API_KEY", "key-of-"+tenant)
		const send = "notifier send -type order_shipped -data order_id=42 -data carrier=DHL -to email=ann@example.com "
		r.run(send + "-recipient +15555550100 -key sent -wait 30s")
		r.run(send + "-recipient 'u 2' -key scheduled -send-at " + time.Now().Add(time.Hour).Format(time.RFC3339))
		r.run("notifier suppress -address gone@example.com")
	}

	r.follow("guides/recipes.md", "remove-customer")
	r.wantOutput("cat acme-usage.csv", "acme,order_shipped,email,main,,1,")
	const exported = "address,recipient,channel,type,cause\ngone@example.com,,,,operator"
	if got := r.run("cat acme-suppressions.csv"); got != exported {
		t.Errorf("got the export %q, want %q", got, exported)
	}
	r.wantOutput("notifier status -key scheduled", "cancelled (operator)")
	remaining := r.run(`psql -At "$OWNER_URL" -c "SELECT tenant FROM notification WHERE recipient <> ''
		UNION ALL SELECT tenant FROM suppression UNION ALL SELECT tenant FROM later JOIN notification USING (nid)"`)
	if got := strings.Join(strings.Fields(remaining), " "); got != "bank bank bank bank" {
		t.Errorf("got rows of %q, want only the other tenant's two recipients, suppression and scheduled email", got)
	}
	r.stopNode()
}
