package features

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// countArchived counts the records of each delivery, and fails if a line is incomplete.
func (o *adminShell) countArchived() map[string]int {
	counts := map[string]int{}
	for _, name := range o.list("archive") {
		if strings.HasPrefix(name, ".") {
			continue
		}
		for line := range strings.Lines(o.read("archive/" + name)) {
			var record struct{ Delivery string }
			e2e.RequireNoError(o.t, json.Unmarshal([]byte(line), &record))
			counts[record.Delivery]++
		}
	}
	return counts
}

func TestArchive_SurvivesKillsAndAFullDisk(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	for _, store := range []string{"sqlite", "postgres"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			o := newAdminShell(t)
			if store == "postgres" {
				o.dir = e2e.NodeFolder(t, o.dir, servertest.SharedPostgres(t).Database(t), servertest.SharedRedis(t).URL())
				o.want(0, "applied", "migrate")
			}
			node := o.startNode()
			const archive, batch, total = "export -archive archive", 100, 2200 // more than a page
			node.AwaitFinished(node.MustSendBatch(e2e.PushMessages(o.sim, 0, batch)))
			o.want(0, "appended 100 records", archive)
			for first := batch; first < total; first += batch {
				node.MustSendBatch(e2e.PushMessages(o.sim, first, batch))
			}
			testkit.Eventually(t, "all are sent", func() bool { return !strings.Contains(o.want(0, "", "list -state pending,sending"), "ntf_") })

			position := o.read("archive/.position")
			o.wantFullDiskFails(archive)
			if len(o.countArchived()) != batch || o.read("archive/.position") != position {
				t.Error("a full disk changed the archive")
			}
			if output, code := o.killUntilDone(archive, func() { o.countArchived() }); code != 0 {
				t.Fatal(output)
			}
			o.want(0, "nothing to do", archive)
			if got := len(o.countArchived()); got != total || slices.ContainsFunc(o.list("archive"), func(name string) bool { return strings.Contains(name, "partial") }) {
				t.Errorf("got %d deliveries in %v, want %d and no draft", got, o.list("archive"), total)
			}
		})
	}
}

func TestArchive_KeepsTenantsApart(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	o := newAdminShell(t)
	keys := map[string]string{}
	for _, tenant := range []string{"default", "acme"} {
		keys[tenant] = "export NOTIFIER_API_KEY=" + lastMatch(keyPattern, o.want(0, "added", fmt.Sprintf("keys add -name %s -tenant %[1]s -scopes send,read,export -types note", tenant)))
	}
	o.startNode()
	for tenant, key := range keys {
		o.wantAfter(key, 0, "sent", "send -type note -key k -recipient u -data text=hi -wait 30s -to email="+tenant+"@example.com")
	}
	o.wantAfter(keys["acme"], 0, "appended 1 record", "export -archive archive")
	o.wantAfter(keys["default"], 1, "use a directory for each", "export -archive archive")
	if got := o.read("archive/"+o.list("archive")[1]) + o.wantAfter(keys["acme"], 0, "acme@", "export -recipient u -everything"); strings.Contains(got, "default@") {
		t.Errorf("acme's exports have another tenant's message:\n%s", got)
	}
}

func TestArchive_OmitsTypesThatTheKeyLacks(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	o := newAdminShell(t)
	addKey := func(flags string) string {
		return "export NOTIFIER_API_KEY=" + lastMatch(keyPattern, o.want(0, "added", "keys add -scopes send,read,export "+flags))
	}
	all, limited := addKey("-name all"), addKey("-name limited -types 'order_*'")
	o.startNode()
	o.wantAfter(all, 0, "sent", "send -type note -key k -recipient u -data text=hi -wait 30s -to email=ann@example.com")
	o.wantAfter(limited, 0, "nothing to do", "export -archive archive")
	o.wantAfter(all, 1, "use a directory for each", "export -archive archive")
}
