package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestLoad_Failover(t *testing.T) {
	t.Parallel()
	const to = "failover: {to: b}"
	for name, tc := range map[string]struct {
		accounts []string // the settings of the email accounts a, b and so on
		want     string
	}{
		"a backup":           {[]string{to, ""}, ""},
		"a shared backup":    {[]string{to, "", to}, "email has several accounts"},
		"no second account":  {[]string{to}, "notifier.yaml:3: channels.email.a.failover.to: failover requires a second email account"},
		"an unknown account": {[]string{"failover: {to: c}", ""}, `unknown email account "c"; allowed: b`},
		"itself":             {[]string{"failover: {to: a}", ""}, "cannot be its own backup"},
		"a chain":            {[]string{to, "failover: {to: c}", ""}, "a backup cannot have a backup"},
		"a cycle":            {[]string{to, "failover: {to: a}"}, "a backup cannot have a backup"},
		"force alone":        {[]string{"failover: {force: true}", ""}, "the name of the backup account is required; allowed: b"},
		"no fields":          {[]string{"failover: {}", ""}, "the name of the backup account is required"},
	} {
		text := "channels:\n  email:\n"
		for i, settings := range tc.accounts {
			text += fmt.Sprintf("    %c: {smtp: 'smtp://smtp.example.com:587', from: shop@example.com, %s}\n", 'a'+i, settings)
		}
		wantProblem(t, name, text, tc.want)
	}
	wantProblem(t, "a webhook", strings.Replace(anAccount, "out: {", "out: {failover: {to: second}, ", 1)+aSecond, "only email and sms accounts can")
}

func wantProblem(t *testing.T, name, settings, want string) {
	t.Helper()
	dir := writeFiles(t, map[string]string{FileName: settings,
		"policies/note.yaml": "order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n"})
	p := loadProject(t, Sources{File: filepath.Join(dir, FileName)})
	if got := fmt.Sprint(p.Problems); !strings.Contains(got, want) || (want == "") != (p.Errors() == 0) {
		t.Errorf("%s: got %s, want %q", name, got, want)
	}
}
