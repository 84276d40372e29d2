package cli

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

func TestCheck_JSON(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"bad.yaml":                 "listn: {}\n",
		"good.yaml":                "channels: {webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw]}}}}\n",
		"empty.yaml":               "policies: none\ntemplates: none\n",
		"policies/a.yaml":          "order: claim_first\nchannels: [{channel: webhook}]\n",
		"templates/a/webhook.yaml": "body: {hello: 1}\n",
	})
	for name, tc := range map[string]struct {
		file     string
		more     []string
		code     int
		problems int
		want     string // a substring of the output
	}{
		"nothing wrong":  {"good.yaml", nil, 0, 0, `"summary": "ok: 1 policy, 1 template, 1 account, 0 warnings"`},
		"with schedules": {"good.yaml", []string{"-v"}, 0, 0, `"a webhook (claim_first): maximum retry delays`},
		"with accounts":  {"good.yaml", []string{"-live"}, 0, 0, `"account": "webhook.out"`},
		"an error":       {"bad.yaml", nil, 3, 2, `"message": "unknown field \"listn\"`},
		"no policy":      {"empty.yaml", nil, 3, 0, `"summary": "no policy in `},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := append([]string{"check", "-json", "-config", filepath.Join(dir, tc.file)}, tc.more...)
			stdout, stderr, code := newCLI(t, nil).run(args...)
			var r checkReport
			if err := json.Unmarshal([]byte(stdout), &r); err != nil {
				t.Fatalf("%v in %q, %s", err, stdout, stderr)
			}
			if code != tc.code || r.OK != (code == 0) || len(r.Problems) != tc.problems || !strings.Contains(stdout, tc.want) {
				t.Errorf("got exit code %d and %s, want %d, %d problems and %s", code, stdout, tc.code, tc.problems, tc.want)
			}
		})
	}
}

// The JSON and text outputs list the same problems, and the JSON field names are stable.
func TestCheck_JSONHasTheSameProblems(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config := filepath.Join(dir, configName)
	testkit.WriteFiles(t, dir, map[string]string{configName: "\nlistn: {}\n"})
	c := newCLI(t, nil)
	text, _, _ := c.run("check", "-config", config)
	stdout, _, _ := c.run("check", "-json", "-config", config)
	var got struct{ Problems []map[string]any }
	if err := json.Unmarshal([]byte(stdout), &got); err != nil {
		t.Fatal(err)
	}
	message := strings.TrimPrefix(strings.TrimSuffix(text, "\n"), config+":2: ")
	want := []map[string]any{{"file": config, "line": 2.0, "message": message, "warning": false}}
	if diff := cmp.Diff(want, got.Problems); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestRender_JSON(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := newCLI(t, nil)
	c.mustRun("init", "-simulated", dir)
	args := []string{"render", "order_shipped", "-config", filepath.Join(dir, configName), "-data", "order_id=42", "-data", "carrier=<DHL>"}
	text, stdout := c.mustRun(args...), c.mustRun(append(args, "-json")...)
	var got renderedType
	if err := json.Unmarshal([]byte(stdout), &got); err != nil {
		t.Fatal(err)
	}
	if got.Type != "order_shipped" || len(got.Channels) == 0 || !strings.Contains(stdout, "<DHL>") {
		t.Errorf("got %s, want the channels of order_shipped with <DHL> as it is", stdout)
	}
	for _, ch := range got.Channels {
		var again strings.Builder
		if err := ch.print(&again); err != nil || !strings.Contains(text, again.String()) {
			t.Errorf("got %v, %q from the JSON, want what is printed for people: %q", err, again.String(), text)
		}
	}
}
