package test

import (
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// fakeList replaces "notifier list". It records its arguments, prints $EXPORT and a note, and exits with $STATUS.
const fakeList = `notifier() { echo "$*" >"$ARGUMENTS"; printf %s "$EXPORT"; echo note >&2; return "${STATUS:-0}"; }`

const exportHeader = "delivery,notification,recipient,key\n"

// intentsRun is the input of examples/reconcile/intents.sh. test/manual also runs the script against a server.
type intentsRun struct {
	keys   string
	export string
	status string // the exit code of "notifier list"
	flags  []string
}

type intentsResult struct {
	code           int
	stdout, stderr string
	arguments      string // those of "notifier"
}

func (r intentsRun) run(t *testing.T) intentsResult {
	t.Helper()
	if testing.Short() {
		t.Skip("runs sh")
	}
	dir, scratch := t.TempDir(), t.TempDir()
	keys, arguments := filepath.Join(dir, "my keys=1.txt"), filepath.Join(dir, "arguments")
	if err := os.WriteFile(keys, []byte(r.keys), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"-c", fakeList + "; . examples/reconcile/intents.sh", "intents.sh", keys}
	cmd := exec.CommandContext(t.Context(), "sh", append(args, r.flags...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + scratch, "ARGUMENTS=" + arguments, "EXPORT=" + r.export, "STATUS=" + r.status}
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("got %v, %v; want no temporary files", left, err)
	}
	passed, _ := os.ReadFile(arguments) // the script may have stopped before the export
	return intentsResult{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String(), string(passed)}
}

func encodeUTF16(text string, order binary.AppendByteOrder) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

func TestIntents_Findings(t *testing.T) {
	t.Parallel()
	const exportOfA = exportHeader + "d1,n1,u,a\n"
	long := strings.Repeat("k", 256)
	for _, c := range []struct{ name, keys, export, want string }{
		{"several deliveries", "a\n", exportOfA + "d2,n1,u,a\n", ""},
		{"several notifications", "a\n", exportHeader + "d3,n2,u,a\nd2,n1,u,a\nd1,n1,u,a\n", "repeated\ta\tn1 n2\n"},
		{"repeat of another key", "a\n", exportOfA + "d2,n2,u,b\nd3,n3,u,b\n", ""},
		{"no notifications", "b\na\n", exportHeader, "missing\tb\nmissing\ta\n"},
		{"added column", "a\nb\n", "notification,key,note\nn1,a,b\n", "missing\tb\n"},
		{"quoted cells", "a,\"b\"\n\"\nb\n", exportHeader + `d1,n1,"u,"",b","a,""b"""` + "\n" + `d2,n2,u,""""` + "\n", "missing\tb\n"},
		{"apostrophes", "o'k\nok\n'ok\n", exportHeader + "d1,n1,u,ok\n", "missing\to'k\nmissing\t'ok\n"},
		{"formulas", "=1\n+1\na; @b\n", exportHeader + "d1,n1,u,'=1\nd2,n2,u,a;' @b\n", "missing\t+1\n"},
		{"equal numbers", "7\n007\n7.0\n0\n", exportHeader + "d1,n1,u,7\nd2,n2,u,0\n", "missing\t007\nmissing\t7.0\n"},
		{"invalid keys", "a\na\tb\né\n" + long, exportOfA, "invalid\ta?b\ninvalid\t??\ninvalid\t" + long + "\n"},
		{"untidy file", "\ufeffa\r\n\r\n  b \t\r\nb\ra\nc", exportOfA, "missing\tb\nmissing\tc\n"},
		{"UTF-16LE", encodeUTF16("\ufeffa\r\nb\r\n", binary.LittleEndian), exportOfA, "missing\tb\n"},
		{"UTF-16BE", encodeUTF16("\ufeffa\r\nb\r\n", binary.BigEndian), exportOfA, "missing\tb\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			wantCode := 3
			if c.want == "" {
				wantCode = 0
			}
			got := intentsRun{keys: c.keys, export: c.export}.run(t)
			if got.code != wantCode || got.stdout != c.want {
				t.Errorf("got %+v, want exit code %d and %q", got, wantCode, c.want)
			}
		})
	}
}

// A check that did not finish must look like neither a success nor a finding.
func TestIntents_Failures(t *testing.T) {
	t.Parallel()
	const exportOfA = exportHeader + "d1,n1,u,a\n"
	for _, c := range []struct {
		name string
		intentsRun
		code int
		want string
	}{
		{"no keys", intentsRun{keys: "\ufeff\r\n \n", export: exportOfA}, 1, "has no keys"},
		{"UTF-16 without a byte order mark", intentsRun{keys: "a\x00\n\x00", export: exportOfA}, 1, "save it as UTF-8"},
		{"keys with the same escape", intentsRun{keys: "=1\n'=1\n", export: exportOfA}, 1, "cannot distinguish"},
		{"failed export", intentsRun{keys: "a\n", export: exportOfA, status: "3"}, 1, "note\nintents.sh: the export failed"},
		{"empty export", intentsRun{keys: "a\n"}, 1, "no header"},
		{"other output", intentsRun{keys: "a\n", export: "a\n"}, 1, "lacks the column"},
		{"truncated key", intentsRun{keys: "a\n", export: exportHeader + "d1,n1,u,a"}, 1, "ends within a row"},
		{"short row", intentsRun{keys: "a\n", export: exportOfA + "d2,n2\n"}, 1, "line 3"},
		{"unclosed quote", intentsRun{keys: "a\n", export: exportOfA + "d2,n2,u,\"b\n"}, 1, "line 3"},
		{"-limit", intentsRun{keys: "a\n", export: exportOfA, flags: []string{"-type", "note", "-limit", "1"}}, 2, "usage"},
		{"-type without a value", intentsRun{keys: "a\n", export: exportOfA, flags: []string{"-type"}}, 2, "usage"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := c.run(t)
			if got.code != c.code || got.stdout != "" || !strings.Contains(got.stderr, c.want) {
				t.Errorf("got %+v, want exit code %d and the error %q", got, c.code, c.want)
			}
		})
	}
}

func TestIntents_ExportsTheWholeRetention(t *testing.T) {
	t.Parallel()
	got := intentsRun{keys: "a\n", export: exportHeader, flags: []string{"-type", "note", "-server=http://notifier.example"}}.run(t)
	const want = "list -since 1970-01-01T00:00:00Z -csv -type note -server=http://notifier.example\n"
	if got.arguments != want || !strings.Contains(got.stderr, "no key was found") {
		t.Errorf("got %+v, want the arguments %q and a warning", got, want)
	}
}
