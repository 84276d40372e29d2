package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestWithTemplatesOf(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [email]\n"
	dir := writeFiles(t, map[string]string{
		FileName:                      "unknown_setting: 1\n",
		"policies/note.yaml":          "order: claim_first\nchannels: [{channel: email, template: letter}]\n",
		"policies/broken.yaml":        policy,
		"templates/letter/email.yaml": "subject: Hi\nhtml: Hello\nhtml_layout: good.html\n",
		"templates/broken/email.yaml": "subject: Hi\nhtml: Hello\nhtml_layout: bad.html\n",
		"templates/_shared/good.html": "<p>{{content}}</p>",
		"templates/_shared/bad.html":  "{{if}}{{content}}",
	})
	p, err := LoadPolicies(Sources{File: filepath.Join(dir, FileName)}, testEnv)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Problems) > 0 {
		t.Errorf("the policies have the problems %v", p.Problems)
	}

	note := p.WithTemplatesOf(p.Policies.Policy("note"))
	if names := note.Templates.Names(); !slices.Equal(names, []string{"letter"}) || len(note.Problems) > 0 {
		t.Errorf("note has the templates %v and the problems %v, want only letter", names, note.Problems)
	}
	err = p.WithTemplatesOf(p.Policies.Policy("broken")).Unusable()
	if want := "_shared/bad.html:1: html: missing value for if"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestLoadPolicyOf(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [email]\n"
	dir := writeFiles(t, map[string]string{
		FileName:               "",
		"defaults.yaml":        "expires_after: 7h\n",
		"policies/note.yaml":   policy,
		"policies/note_2.yaml": policy,
	})
	// Every file of a Kubernetes ConfigMap is a symbolic link.
	if err := os.Symlink("../defaults.yaml", filepath.Join(dir, "policies", "_defaults.yaml")); err != nil {
		t.Fatal(err)
	}
	for typ, want := range map[string][]string{"note": {"note"}, "missing": {"note", "note_2"}} {
		p, err := LoadPolicyOf(typ, Sources{File: filepath.Join(dir, FileName)}, testEnv)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Policies.Types(); !slices.Equal(got, want) {
			t.Fatalf("%s: got the types %v, want %v", typ, got, want)
		}
		if got := p.Policies.Policy("note").ExpiresAfter; got != 7*time.Hour {
			t.Errorf("%s: note expires after %s, want the default of 7h", typ, got)
		}
	}
}
