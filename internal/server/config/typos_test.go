package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// fullProject is a valid project that sets most fields.
var fullProject = map[string]string{
	FileName: `
listen: {http: "127.0.0.1:8080"}
public_url: https://notify.example.com
ledger: sqlite:n.db
log: {level: info}
channels:
  email:
    a: {smtp: smtp://mail.example.com, from: a@example.com, breaker: {after: 5}}
  webhook:
    a: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}}
  sms:
    a: {provider: twilio, account_sid: AC00000000000000000000000000000000, auth_token: "00000000000000000000000000000000", from: "+15005550006"}
  webpush:
    a: {vapid_private_key: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE, subject: "mailto:ops@example.com"}
`,
	"policies/parcel.yaml": `
order: send_first
description: A parcel is on its way.
channels:
  - {channel: email, template: parcel_mail}
  - {channel: webhook, account: a}
  - channel: sms
  - channel: webpush
    collapse: "{{.order_id}}"
data:
  order_id: {filled: true}
  carrier: {required: true}
  link: {}
expires_after: 24h
retry: {initial: 5s, factor: 4, max: 1h, max_attempts: 8}
caps:
  - {name: each, per: [recipient, order_id], limit: 3, window: 1h, then: suppress}
`,
	"templates/parcel_mail/email.yaml": "subject: Order {{.order_id}}\ntext: \"With {{.carrier}}.{{if .link}} {{.link}}{{end}}\"\nhtml: <p>{{.carrier}}</p>\n",
	"templates/parcel/webhook.yaml":    "body: {order: \"{{.order_id}}\"}\n",
	"templates/parcel/sms.yaml":        "text: \"{{.order_id}} {{.carrier}}\"\n",
	"templates/parcel/push.yaml":       "title: \"{{.order_id}}\"\nbody: \"{{.carrier}}\"\n",
}

// userDefinedNames are the keys in fullProject that are not field names.
var userDefinedNames = []string{"a", "default"}

// problemsWithFile loads fullProject with one file replaced, and returns its problems.
func problemsWithFile(t *testing.T, file, text string) []string {
	t.Helper()
	dir, files := t.TempDir(), fstest.MapFS{}
	for name, src := range fullProject {
		files[name] = &fstest.MapFile{Data: []byte(src)}
	}
	if file != "" {
		files[file] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, p := range loadProject(t, Sources{File: filepath.Join(dir, FileName), Required: true}).Problems {
		all = append(all, strings.ReplaceAll(p.String(), dir+"/", ""))
	}
	return all
}

// fieldPattern captures a field's name, and its value if that is a scalar.
var fieldPattern = regexp.MustCompile(`(?m)(?:^|[ {])([a-z_]+):(?: (".*?"|[^\s{\["][^,}\n]*)?|$)`)

// Each typo causes exactly one error, in its own file, without follow-on errors.
func TestLoad_OneErrorPerTypo(t *testing.T) {
	t.Parallel()
	if all := problemsWithFile(t, "", ""); len(all) > 0 {
		t.Fatalf("the project has problems as it is:\n%s", strings.Join(all, "\n"))
	}
	typos := 0
	for file, text := range fullProject {
		for _, m := range fieldPattern.FindAllStringSubmatchIndex(text, -1) {
			name := text[m[2]:m[3]]
			if slices.Contains(userDefinedNames, name) || strings.HasSuffix(file, "webhook.yaml") && name != "body" {
				continue
			}
			changed := []string{text[:m[2]] + name[:1] + name + text[m[3]:]}
			if m[4] >= 0 {
				changed = append(changed, text[:m[4]]+"{x: 1}"+text[m[5]:])
			}
			for _, typo := range changed {
				typos++
				if all := problemsWithFile(t, file, typo); len(all) != 1 || !strings.HasPrefix(all[0], file+":") {
					t.Errorf("%s: got %d problems, want one about that file:\n%s\n%s", file, len(all), strings.Join(all, "\n"), typo)
				}
			}
		}
	}
	if typos < 90 {
		t.Errorf("only %d typos were tried", typos)
	}
}

// A plausible but wrong field name also causes exactly one error.
func TestLoad_OneErrorPerWrongName(t *testing.T) {
	t.Parallel()
	for ours, theirs := range map[string]string{
		"filled: true": "mandatory: true", "expires_after": "expiresAfter", "account_sid": "sid", "vapid_private_key": "private-key", "max_attempts": "attempts",
	} {
		file := FileName
		if !strings.Contains(fullProject[file], ours) {
			file = "policies/parcel.yaml"
		}
		if all := problemsWithFile(t, file, strings.Replace(fullProject[file], ours, theirs, 1)); len(all) != 1 || !strings.HasPrefix(all[0], file+":") {
			t.Errorf("%s for %s: got %d problems, want one about %s:\n%s", theirs, ours, len(all), file, strings.Join(all, "\n"))
		}
	}
}
