package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func wantInFile(t *testing.T, name string, wants ...string) {
	t.Helper()
	got, err := os.ReadFile(name)
	for _, want := range wants {
		if !strings.Contains(string(got), want) {
			t.Errorf("missing %q in %s (%v):\n%s", want, name, err, got)
		}
	}
}

func TestRender_EmailFiles(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "receipt")
	newCLI(t, nil).mustRun(withProjectFlags("../../examples", "render", "receipt", "-data", "@../../examples/data/receipt.json",
		"-attach", "../../examples/data/receipt.pdf", "-eml", out+".eml", "-html", out+".html")...)
	wantInFile(t, out+".eml", "Subject: Your receipt for order 1042\r\n", "application/pdf", `filename="receipt.pdf"`, "\r\nJVBERi0")
	wantInFile(t, out+".html", "\ufeff<!doctype html>", "€1,234.00")
}

func TestRender_EmailOptions(t *testing.T) {
	t.Parallel()
	const page = "html: <img src=\"cid:logo.png\">\n"
	for _, tc := range []struct{ limit, template, wantErr string }{
		{"3", page + `headers: {X-Order: "{{.id}}"}`, ""},
		{"3", page + `headers: {X-Order: "a\n{{.id}}"}`, "headers.X-Order: contains a control character"},
		{"3", page + "headers: {Bcc: a@example.com}", "email.yaml:3: headers.Bcc: this header is reserved"},
		{"3", page + "headers: {X-Tags: [a]}", "email.yaml:3: headers.X-Tags: must be one line"},
		{"3", "text: t", "has no HTML body"},
		{"2", page, "the files total 3 bytes"},
		{"10485761", page, "a.yaml:1: attachments.max_bytes: must be between"},
	} {
		dir := t.TempDir()
		testkit.WriteFiles(t, dir, map[string]string{
			"policies/a.yaml":        "attachments: {max_bytes: " + tc.limit + "}\norder: claim_first\nchannels: [{channel: email}]\ndata: {id: {}}\n",
			"templates/a/email.yaml": "subject: s\n" + tc.template,
			"logo.png":               "png",
		})
		out := filepath.Join(dir, "out")
		_, stderr, code := newCLI(t, nil).run(withProjectFlags(dir, "render", "a", "-data", "id:=42", "-inline", filepath.Join(dir, "logo.png"), "-eml", out+".eml", "-html", out+".html")...)
		if (code == 0) != (tc.wantErr == "") || !strings.Contains(stderr, tc.wantErr) {
			t.Errorf("%s: exit code %d, %q; want %q", tc.template, code, stderr, tc.wantErr)
		} else if code == 0 {
			wantInFile(t, out+".eml", "X-Order: 42\r\n", "<logo.png>")
			wantInFile(t, out+".html", `src="data:image/png;base64,cG5n"`)
		}
	}
}
