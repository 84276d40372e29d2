//go:build compat

package compat

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// breakingChange replaces old with new in the files that match a glob. If old is empty, it
// creates the file. The checks must then print want.
type breakingChange struct{ what, files, old, new, want string }

// TestBreaks verifies that the checks report each kind of breaking change. It applies the
// changes through a build overlay, so the source tree is not modified.
func TestBreaks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		check  string
		args   []string
		breaks []breakingChange
	}{
		{"compiler", []string{"build", "./test/compat/..."}, []breakingChange{
			{"an exported name", "examples/*.go", "func Files()", "func folders()", "undefined: examples.Files"},
			{"a generated gRPC name", "proto/notifier/v1/*.go", "GetWaited()", "getWaited()", "GetWaited undefined"},
			{"an exported field", "rates/ratestest/*.go", "Exact", "Precise", "v.Exact undefined"},
			{"a client function", "client/outbox/*.go", "func InsertSQL(", "func InsertTx(", "undefined: outbox.InsertSQL"},
		}},
		{"tests", []string{"test", "-tags=compat", "-vet=off", "-count=1", "-timeout=30m", `-run=^(TestDescriptor|TestSurface|TestLedger)$/^0\.2\.0$/^sqlite$`, "./test/compat"}, []breakingChange{
			{"a flag", "internal/cli/send.go", `"locale"`, `"language"`, "gone: command send -locale VALUE"},
			{"a metric", "internal/server/service/*.go", `"notifier_ledger_commits_total"`, `"notifier_commits_total"`, "gone: metric notifier_ledger_commits_total"},
			{"a field of a response", "api/get.go", `json:"degraded"`, `json:"worse"`, "gone: GET /readyz: 200 .degraded slice"},
			{"an operation ID", "api/openapi.json", `"getHealth"`, `"health"`, `gone: openapi.paths./healthz.get.operationId "getHealth"`},
			{"a field of a command's output", "internal/cli/keys.go", `json:"line"`, `json:"row"`, "-json: 0 .line string"},
			{"the encoding of a gRPC field", "proto/notifier/v1/notifier.pb.go", `repeats\x18\f \x01(\x05`, `repeats\x18\f \x01(\x11`, "gone: field notifier.v1.Notification.repeats = 12 optional int32"},
			{"a field of a gRPC response", "internal/ingress/rpc/service.go", "Replayed: acc.Replayed,", "", "gone: grpc Send (replay): OK .replayed bool"},
			{"a ledger that opens", "ledger/sqlite/schema/9999_planted.sql", "", `CREATE TABLE planted (notifications INTEGER CHECK (notifications = 0));
				INSERT INTO planted SELECT count(*) FROM notification;`, "apply migration schema/9999_planted.sql"},
		}},
	} {
		t.Run(c.check, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command("go", c.args...)
			cmd.Dir = "../.."
			cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+writeOverlay(t, c.breaks))
			output, err := cmd.CombinedOutput()
			if err == nil {
				t.Errorf("go %s passes", strings.Join(c.args, " "))
			}
			for _, b := range c.breaks {
				if !strings.Contains(string(output), b.want) {
					t.Errorf("breaking %s is not reported as %q", b.what, b.want)
				}
			}
			if t.Failed() {
				t.Logf("output:\n%s", output)
			}
		})
	}
}

// writeOverlay writes the modified files, and returns the path for the go command's -overlay flag.
func writeOverlay(t *testing.T, breaks []breakingChange) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	replace := map[string]string{}
	write := func(name, text string) {
		copied := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(copied, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[filepath.Join(root, name)] = copied
	}
	for _, b := range breaks {
		if b.old == "" {
			write(b.files, b.new)
			continue
		}
		before := len(replace)
		names, _ := filepath.Glob(filepath.Join(root, b.files)) // the pattern is well formed
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(string(text), b.old) {
				write(strings.TrimPrefix(name, root+"/"), strings.ReplaceAll(string(text), b.old, b.new))
			}
		}
		if len(replace) == before {
			t.Fatalf("%s no longer contains %s: break %s in another file", b.files, b.old, b.what)
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(name, list, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
