package manual

import (
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A claim blocks a second worker during a send, and its tombstone does so afterwards. The control sends both emails twice.
func TestNodesPage_ClaimTrial(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "guides/local-nodes.md"
	server, _, _ := strings.Cut(servertest.NewPostgres(t).URL(), "/postgres?")
	redis := servertest.NewRedis(t)
	node := testkit.FreeAddress(t)
	private := strings.NewReplacer(
		"postgres://postgres@localhost", server,
		"localhost:6379", redis.Addr(),
		"127.0.0.1:8084", node,
		"127.0.0.1:8085", testkit.FreeAddress(t),
	)
	r := runbook{newHostTerminal(t)}
	trial := r.findPastedBlock(page, "claim-trial.sh")
	script := e2e.ReadManualPage(t, "../examples/claim-trial.sh")
	testkit.WriteFiles(t, r.dir, map[string]string{"examples/claim-trial.sh": private.Replace(r.ports.Replace(script))})
	r.export("EXAMPLES", "examples")

	r.run("echo 'ledger: sqlite:production.db' >notifier.yaml")
	trial.wantRefusal("", "run this in the directory")
	r.run("rm notifier.yaml")

	r.run(private.Replace(markedCommands(t, e2e.RepoPath("docs", page), "nodes")[0]))
	r.run("notifier simulate -dir . &")
	const setFaults = "curl -sS --fail-with-body -X PUT http://127.0.0.1:2080/_simulate/faults -d "
	trial.wantFailure(setFaults+`'[{"channel": "sms", "kind": "hang"}]'`, "would replace the simulator's faults")
	e2e.RequireNoError(t, redis.Client().Set(t.Context(), "neighbor", "kept", 0).Err())
	slowStart := `[ "$1" != serve ] || until [ -e '` + respondNotReadyOnce(t, node) + `' ]; do sleep 0.1; done; exec notifier "$@"`
	printed := trial.withProgram("notifier", slowStart).wantSuccess(setFaults + "'[]'")
	if want := markedExamples(t, e2e.RepoPath("docs", page), "claim-trial")[0].output; want == "" || !strings.Contains(printed, want) {
		t.Errorf("the manual shows\n%s\nbut the commands printed\n%s", want, printed)
	}
	e2e.RequireNoError(t, redis.Client().Get(t.Context(), "neighbor").Err())
	trial.wantFailure("", "already exists")

	dropDatabases := "for name in trial trial_restored trial_control; do psql " + server + `/postgres -c "DROP DATABASE $name"; done`
	r.run(dropDatabases)
	trial.withFailing("notifier", "serve").wantFailure("", "injected failure")
	r.run(dropDatabases)
	e2e.RequireNoError(t, redis.Kill())
	trial.wantFailure("", "check that Redis is running")

	r.run(dropDatabases)
	serveReadyNeighbor(t, node)
	trial.wantFailure("", "the node exited")
}

// serveReadyNeighbor occupies an address with a server that looks like a ready node, and must get no message.
func serveReadyNeighbor(t *testing.T, address string) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	e2e.RequireNoError(t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			t.Errorf("another server got %s %s", r.Method, r.URL)
		}
		_, _ = w.Write([]byte(`{"status":"ready"}`))
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

// respondNotReadyOnce answers one request with a 503, as a starting node does. It returns the path of a file that
// appears when the address is free again.
func respondNotReadyOnce(t *testing.T, address string) (freed string) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	e2e.RequireNoError(t, err)
	freed = filepath.Join(t.TempDir(), "freed")
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if err := errors.Join(listener.Close(), os.WriteFile(freed, nil, 0o600)); err != nil {
			t.Error(err)
		}
		http.Error(w, "not ready", http.StatusServiceUnavailable)
	})}
	server.SetKeepAlivesEnabled(false)
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return freed
}
