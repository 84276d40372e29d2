package manual

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// The recipe removes one tenant's messages and personal data, and leaves the others' alone, whichever key is exported
// and whichever step fails.
func TestRecipes_RemoveCustomer(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.useRedis(servertest.NewRedis(t).URL())
	r.useNewPostgres()
	r.run("echo '" + tenantKeysConfig("acme", "bank") + "' >> " + e2e.ConfigName)
	r.startNode()
	for _, key := range []string{"key-of-bank", "key-of-acme", "everyday-key"} {
		r.export("NOTIFIER_API_KEY", key)
		const send = "notifier send -type order_shipped -data order_id=42 -data carrier=DHL -to email=ann@example.com "
		r.run(send + "-recipient +15555550100 -key sent -wait 30s")
		r.run(send + "-recipient 'u 2' -key scheduled -send-at " + time.Now().Add(time.Hour).Format(time.RFC3339))
		r.run("notifier suppress -address gone@example.com")
	}

	const asAcme = "NOTIFIER_API_KEY=key-of-acme notifier "
	r.run(asAcme + "send -type order_shipped -data order_id=42 -data carrier=DHL -to email=lee@example.com -recipient lee,ann -key comma -wait 30s")
	r.export("EXAMPLES", absoluteRepoPath(t, "examples"))
	erase := r.findPastedBlock("guides/recipes.md", "erase.sh")
	erase.wantFailure("", "ACME_KEY")
	erase.wantFailure("export ACME_KEY=everyday-key", "must be confined to acme")
	erase.wantFailure("export ACME_KEY=key-of-bank", "its own tenant")
	r.export("ACME_KEY", "key-of-acme")
	for _, step := range []string{"usage", "cancel", "list", "forget"} {
		erase.withFailing("notifier", step).wantFailure("", "injected failure")
		r.wantOutput(asAcme+"status -key scheduled", "u 2")
	}
	erase.wantFailure("", "not erased: ")
	r.run(asAcme + "forget -recipient lee,ann -yes")
	erase.wantSuccess("")
	erase.withFailing("notifier", "usage -csv").wantFailure("", "injected failure")
	r.wantOutput("cat acme-usage-*.csv", "acme,order_shipped,email,main,,2,")

	deleteSuppressions := r.findPastedBlock("guides/recipes.md", "move-suppressions.sh")
	deleteSuppressions.withFailing("psql", "").wantFailure("export OWNER_URL=", "OWNER_URL")
	deleteSuppressions.withFailing("psql", "").wantFailure("", "injected failure")
	r.follow("guides/recipes.md", "remove-customer")
	deleteSuppressions.wantFailure("", "exists")
	const exported = "address,recipient,channel,type,cause\ngone@example.com,,,,operator"
	if got := r.run("cat acme-suppressions.csv"); got != exported {
		t.Errorf("got the export %q, want %q", got, exported)
	}
	r.wantOutput(asAcme+"status -key scheduled", "cancelled (operator)")
	remaining := r.run(`psql -At "$OWNER_URL" -c "SELECT tenant FROM notification WHERE recipient <> ''
		UNION ALL SELECT tenant FROM suppression UNION ALL SELECT tenant FROM later JOIN notification USING (nid) ORDER BY 1"`)
	if got := strings.Join(strings.Fields(remaining), " "); got != "bank bank bank bank default default default default" {
		t.Errorf("got rows of %q, want only each other tenant's two recipients, suppression and scheduled email", got)
	}
	r.stopNode()
}
