package manual

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The export is complete, and omits other people.
func TestPrivacyPage_ExportsOnePerson(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	r.sendOnce("bystander")
	r.run("notifier send -type order_shipped -data order_id=42 -data carrier=DHL -recipient u_42 -key parcel -to email=ann@example.com -wait 30s")
	r.run("notifier suppress -address bystander@example.com -evidence bystander")
	for _, subject := range []string{"-recipient u_42", "-address ann@example.com"} {
		r.run("notifier unsuppress -why resubscribed " + strings.Fields(r.run("notifier suppress " + subject))[0])
		r.run("notifier suppress -evidence letter " + subject)
	}

	document := r.run(strings.TrimSpace(r.findPastedBlock("operations/privacy.md", "-everything").text))
	var got struct {
		Deliveries   []struct{ Address, Content any }
		Suppressions []struct{ Evidence string }
		Removed      []struct {
			Why string `json:"ended_why"`
		} `json:"removed_suppressions"`
	}
	e2e.RequireNoError(t, json.Unmarshal([]byte(document), &got))
	if len(got.Deliveries) != 1 || got.Deliveries[0].Address != "ann@example.com" || got.Deliveries[0].Content == nil ||
		fmt.Sprint(got.Suppressions, got.Removed) != "[{letter} {letter}] [{resubscribed} {resubscribed}]" || strings.Contains(document, "bystander") {
		t.Errorf("got %s, want one email, two current and two removed suppressions, and no other person", document)
	}
}

// After a failed lookup, the blocks that remove suppressions report an error, and ignore the results of earlier lookups.
func TestPages_FailedLookupRemovesNoSuppression(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	r.run("echo real-export >unsubscribes.csv")
	r.findPastedBlock("reference/suppressions.md", "suppress -file").wantSuccess("")
	r.wantOutput("cat unsubscribes.csv", "real-export")
	r.run("notifier suppressions -json | tee all.json >off.json")
	before := r.run("notifier suppressions")
	for _, c := range []struct{ page, block, program, lookup string }{
		{"guides/recipes.md", "all.json", "curl", "recipient="},
		{"guides/recipes.md", "off.json", "curl", "recipient="},
		{"reference/suppressions.md", "resubscribed", "notifier", "suppressions"},
		{"reference/suppressions.md", "wrong file", "notifier", "suppressions"},
	} {
		r.findPastedBlock(c.page, c.block).withFailing(c.program, c.lookup).wantFailure("", "injected failure")
		r.wantOutput("notifier suppressions", before)
	}
	unblock := r.findPastedBlock("guides/support.md", "unsuppress").withFailing("notifier", "redrive")
	if output, _ := unblock.enter(unblock.text); strings.Contains(output, "injected failure") {
		t.Errorf("the redrive ran although no suppression was removed:\n%s", output)
	}
}

func TestActionsPage_BulkExamplesChangeNothing(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	r.run("notifier pause -type weekly_digest -why test")
	r.run(`notifier send -type weekly_digest -recipient u_42 -key digest -to email=ann@example.com -data week=1 -data 'articles:=[{"title": "A", "url": "https://shop.example"}]'`)
	r.findPastedBlock("guides/actions.md", "wrong content").wantSuccess("")
	if got := r.run("notifier status -key digest"); strings.Contains(got, "cancelled") {
		t.Errorf("the examples cancelled a message:\n%s", got)
	}
}
