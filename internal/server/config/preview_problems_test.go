package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestLoadPolicies_RedactsSecrets(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"policies", "templates"} {
		dir := writeFiles(t, map[string]string{
			FileName:             setting + ": ${PASSWORD}\n",
			"policies/note.yaml": "order: claim_first\nchannels: [email]\n",
			testEnv("PASSWORD"):  "a file instead of a directory",
		})
		p, err := LoadPolicies(Sources{File: filepath.Join(dir, FileName)}, testEnv)
		if err != nil {
			t.Fatal(err)
		}
		if setting == "templates" {
			p = p.WithTemplatesOf(p.Policies.Policy("note"))
		}
		if len(p.Problems) != 1 || strings.Contains(p.Problems[0].Message, testEnv("PASSWORD")) {
			t.Errorf("%s: got %v, want one problem without the secret in its message", setting, p.Problems)
		}
	}
}

func TestWithTemplatesOf_IgnoresTheUnsubscribePage(t *testing.T) {
	t.Parallel()
	from := Sources{File: filepath.Join(writeFiles(t, map[string]string{
		FileName:                             "",
		"policies/note.yaml":                 "order: claim_first\nchannels: [email]\n",
		"templates/note/email.yaml":          "subject: Hi\ntext: Hello\n",
		"templates/_shared/unsubscribe.yaml": "unknown_field: 1\n",
	}), FileName)}
	if all := fmt.Sprint(loadProject(t, from).Problems); !strings.Contains(all, "unsubscribe.yaml") {
		t.Fatalf("the whole project has the problems %s, want one in unsubscribe.yaml", all)
	}
	p, err := LoadPolicies(from, testEnv)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.WithTemplatesOf(p.Policies.Policy("note")).Problems; len(got) > 0 {
		t.Errorf("note has the problems %v", got)
	}
}
