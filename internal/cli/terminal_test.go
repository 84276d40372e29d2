package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestPreviews_EscapeControls(t *testing.T) {
	t.Parallel()
	const name, want = "A\u009b2J\u202eB\u200d\u200fC", `A\u009b2J\u202eB` + "\u200d\u200fC"
	dir, _ := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/note.yaml":        "order: claim_first\nchannels: [email]\ndata: {name: {filled: true}}",
		"templates/note/email.yaml": "subject: Hi\ntext: Hello {{.name}}",
		"list.csv":                  "recipient,email,name\nann,ann@example.com," + name + "\n",
	})
	c, config := newCLI(t, nil), filepath.Join(dir, configName)
	server := c.serve(config)
	for _, args := range [][]string{
		{"render", "note", "-config", config, "-data", "name=" + name},
		{"render", "note", "-config", config, "-data", "name=" + name, "-json"},
		{"send", "-server", server.url, "-type", "note", "-key", "k", "-dry-run", "-recipient", "ann", "-to", "email=ann@example.com", "-data", "name=" + name},
		{"fanout", "-server", server.url, "-type", "note", "-key", "k", "-dry-run", filepath.Join(dir, "list.csv")},
		{"fanout", "-server", server.url, "-type", "note", "-key", "k", "-dry-run", "-json", filepath.Join(dir, "list.csv")},
	} {
		if out := c.mustRun(args...); !strings.Contains(out, want) || strings.ContainsAny(out, "\u009b\u202e") {
			t.Errorf("%+q: got %+q, want %+q", args, out, want)
		}
	}
}
