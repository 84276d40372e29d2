package manual

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

const kubernetesPage = "operations/kubernetes.md"

// If the Secret already exists, the shell keeps the only copy of its API key.
func TestPaste_KubernetesInstall(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	block := runbook{newHostTerminal(t)}.findPastedBlock(kubernetesPage, "helm install")
	block.wantRefusal(brokenCommand("openssl"), "openssl failed")
	block.wantRefusal(brokenCommand("kubectl"), "kubectl failed")
	if out, ok := block.enter("NOTIFIER_API_KEY=first\n" + brokenCommand("kubectl") + block.text + "[ $NOTIFIER_API_KEY = first ]"); !ok {
		t.Errorf("the API key was replaced:\n%s", out)
	}
}

func TestPaste_KubernetesBackup(t *testing.T) {
	t.Parallel()
	block := runbook{newHostTerminal(t)}.findPastedBlock(kubernetesPage, "/notifier backup")
	block.wantSuccess("kubectl() { echo complete; }")
	block.wantFailure("kubectl() { echo half; echo connection lost >&2; false; }", "connection lost")
	if got := block.run("cat *.db"); got != "complete" {
		t.Errorf("the backups contain %q, want only the complete one", got)
	}
	block.wantOutput("ls -l *.db", "-rw-------")
}

func TestPaste_KubernetesRestore(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	// This kubectl runs the pod's command in the directory "volume". It fails for the subcommand FAIL, and uploads at most
	// LIMIT bytes.
	const kubectl = `echo "$*" >>calls
case $1 in
"$FAIL") echo "$1 failed" >&2; exit 1 ;;
apply) shift $(($# - 1)); ls "$1" ;;
exec) shift 4; head -c "${LIMIT:-100}" | (cd volume && "$@") ;;
esac`
	block := runbook{newHostTerminal(t)}.findPastedBlock(kubernetesPage, "restore-sqlite.sh").withProgram("kubectl", kubectl)
	block.export("BACKUP", "copy.db")
	e2e.RequireNoError(t, os.CopyFS(block.dir+"/deploy/helm", os.DirFS(e2e.RepoPath("deploy", "helm"))))
	testkit.WriteFiles(t, block.dir, map[string]string{
		"copy.db":                "SQLite format 3\x00backup",
		"empty.db":               "",
		"volume/notifier.db":     "ledger,",
		"volume/notifier.db-wal": "commits",
	})
	block.wantRefusal("unset BACKUP", "BACKUP")
	block.wantRefusal("BACKUP=missing.db", "missing.db")
	block.wantRefusal("BACKUP=empty.db", "not a SQLite backup")
	for _, subcommand := range []string{"apply", "scale", "wait", "exec"} {
		block.wantFailure("export FAIL="+subcommand, subcommand+" failed")
	}
	block.wantFailure("export LIMIT=18", "the upload is incomplete")
	block.wantOutput("cat volume/notifier.db*", "ledger,commits")
	if calls := block.run("cat calls"); strings.Contains(calls, "--replicas=1") {
		t.Errorf("the server was started after a failure:\n%s", calls)
	}

	block.wantSuccess("rm calls")
	// The ledger must not be replaced under a server that is still draining.
	inOrder := regexp.MustCompile(`(?ms)--replicas=0$.*^wait --for=delete [^\n]*pod/notifier-0$.*^exec .*--replicas=1$`)
	if calls := block.run("cat calls"); !inOrder.MatchString(calls) {
		t.Errorf("got these calls, want the upload after the server's pod is gone:\n%s", calls)
	}
	block.wantSuccess("")
	block.run("cat volume/notifier.db* | cmp - copy.db")
	block.wantOutput("cat volume/before-restore-????????T??????.??????Z/*", "ledger,commits")

	// A replacement for a lost volume has no ledger to save.
	block.wantSuccess("rm -r volume/*")
	block.run("cmp volume/notifier.db copy.db")
}
