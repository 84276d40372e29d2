//go:build interop

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The start script pauses once for each restore, and never otherwise. An erasure succeeds, and reaches the replica.
func TestBackupPage_Litestream(t *testing.T) {
	t.Parallel()
	r := newRunbook(t)
	tools, err := filepath.Abs(e2e.RepoPath("test", "interop", ".cache"))
	e2e.RequireNoError(t, err)
	r.export("PATH", r.run("printenv PATH")+":"+tools)
	r.export("REPLICA_URL", "file://"+t.TempDir())
	r.run("litestream version")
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
		testkit.Eventually(t, "the replica has the notification", func() bool {
			const search = `rm -f probe.db; litestream restore -o probe.db "$REPLICA_URL" && grep -l `
			return strings.HasSuffix(r.run(search+name+"@example.com probe.db || true"), "probe.db")
		})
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
