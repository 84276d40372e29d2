//go:build interop

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

func (r runbook) useLitestream() {
	r.t.Helper()
	tools, err := filepath.Abs(e2e.RepoPath("test", "interop", ".cache"))
	e2e.RequireNoError(r.t, err)
	r.export("PATH", r.run("printenv PATH")+":"+tools)
	r.export("REPLICA_URL", "file://"+r.t.TempDir())
	r.run("litestream version")
}

// awaitReplica waits until the replica has a notification to the recipient.
func (r runbook) awaitReplica(name string) {
	r.t.Helper()
	testkit.Eventually(r.t, "the replica has the notification", func() bool {
		const search = `rm -f probe.db; litestream restore -o probe.db "$REPLICA_URL" && grep -l `
		return strings.HasSuffix(r.run(search+name+"@example.com probe.db || true"), "probe.db")
	})
}

func TestBackupPage_Litestream(t *testing.T) {
	t.Parallel()
	t.Run("start script", testLitestreamStartScript)
	t.Run("stale replica", testStaleLitestreamReplica)
}

// The start script pauses once for each restore, and never otherwise. An erasure succeeds, and reaches the replica.
func testLitestreamStartScript(t *testing.T) {
	t.Parallel()
	r := newRunbook(t)
	r.useLitestream()
	start := func(wantPauses int) {
		t.Helper()
		r.follow("operations/backup.md", "litestream")
		if list := r.run("notifier pauses"); strings.Count(list, "ledger_rewound") != wantPauses {
			t.Fatalf("got the pauses %q, want %d", list, wantPauses)
		}
	}
	start(0)
	for _, name := range []string{"ann", "bob"} {
		r.sendOnce(name)
		r.awaitReplica(name)
		r.wantOutput("notifier forget -yes -recipient "+name, "1 notification erased")
		r.stopNode()

		r.run("rm notifier.db")
		r.paste(`REPLICA_URL="$REPLICA_URL/misspelled" sh "$DEPLOY/start-litestream.sh"`).wantFailure("", "no matching backup")
		r.run("test ! -e notifier.db")
		start(1)
		r.wantOutput("notifier status -key "+name, "(erased)")
		r.run("notifier resume $(notifier pauses | grep ledger_rewound | cut -d' ' -f1)")
		r.stopNode()
		start(0)
		r.sendOnce(name)
	}
}

// The journal repairs a send and an unsubscribe that the replica lacks.
func testStaleLitestreamReplica(t *testing.T) {
	t.Parallel()
	d := newRestoreDrill(t)
	d.useLitestream()
	d.follow(backupPage, "litestream")
	d.run("notifier pause -channel email -why backlog")
	d.send("news", "first", "ann", "")
	d.awaitReplica("ann")
	d.stopNode()

	d.startNode() // without Litestream
	d.resumeChannel("email")
	d.awaitSent("")
	d.unsubscribe("ann")
	d.stopNode()

	d.run("rm notifier.db")
	d.follow(backupPage, "litestream")
	d.awaitReport("1 send, 1 opt-out")
	d.resumeAfterRestore()
	d.send("news", "second", "ann", "")
	d.send("news", "second", "bob", "")
	d.awaitSent("")
	got, _ := d.providerLog()
	if diff := cmp.Diff(map[string]int{"ann@example.com": 1, "bob@example.com": 1}, got); diff != "" {
		t.Errorf("messages in the provider's log (-want +got):\n%s", diff)
	}
}
