//go:build interop

package kubernetes

import (
	"os"
	"regexp"

	"github.com/notifier/notifier/internal/testkit"
)

// testRestoreCommands runs the manual's commands for a SQLite restore, and runs them again after a failed upload. No
// container runs here, so TestPaste_KubernetesRestore in test/manual covers the upload itself.
func testRestoreCommands(r *release) {
	page, err := os.ReadFile(root + "/docs/operations/kubernetes.md")
	if err != nil {
		r.t.Fatal(err)
	}
	block := regexp.MustCompile("```sh\n([^`]*restore-sqlite[^`]*)```").FindSubmatch(page)
	if block == nil {
		r.t.Fatal("the page has no commands for a restore")
	}
	dir := r.t.TempDir()
	testkit.WriteFiles(r.t, dir, map[string]string{"copy.db": "SQLite format 3"})
	restore := func(upload string) ([]byte, error) {
		// The script runs in bash, because other shells do not inherit functions.
		const kubectl = `kubectl() { if [ "$1" = exec ]; then $UPLOAD; else command kubectl --namespace="$NAMESPACE" "$@"; fi; }
export -f kubectl
sh() { bash "$@"; }`
		cmd := r.command("bash", "-c", kubectl+"\n"+string(block[1]))
		cmd.Dir = root
		cmd.Env = append(cmd.Environ(), "BACKUP="+dir+"/copy.db", "NAMESPACE="+r.namespace, "UPLOAD="+upload)
		return cmd.CombinedOutput()
	}

	r.install(chart)
	if out, err := restore("false"); err == nil {
		r.t.Fatalf("the commands succeeded although the upload failed:\n%s", out)
	}
	r.check("statefulset/notifier", "{.spec.replicas}", "0")
	if out, err := restore("true"); err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
	r.check("statefulset/notifier", "{.status.readyReplicas}", "1")
}
