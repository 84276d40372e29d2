package config

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestLoad_AwaitReceipt(t *testing.T) {
	t.Parallel()
	const (
		publicURL = "public_url: https://notify.example.com\n"
		twilio    = "provider: twilio, account_sid: AC00000000000000000000000000000000, from: '+15555550100', "
		withToken = twilio + "auth_token: x"
		withKey   = twilio + "api_key_sid: SK00000000000000000000000000000000, api_key_secret: x"
		gateway   = "url: https://api.acme.example/v1/messages\njson: {from: '{from}', to: '{to}', text: '{text}'}\nid: id\n" +
			"responses: [{status: 200, outcome: sent}, {status: 401, outcome: account}, {status: 429, outcome: throttled}]\n"

		routed     = "order: send_first\nroute: first\n"
		waits      = "give_up_after: 30s, await_receipt: true"
		smsFirst   = "channels: [{channel: sms, account: main, " + waits + "}, email]"
		emailFirst = "channels: [{channel: email, " + waits + "}, {channel: sms, account: main}]"

		duplicates = ", because a message without a receipt may have arrived, so the next channel could deliver a duplicate"
		noReceipts = " gets no receipts, so every message would also go to the next channel; "
	)
	for name, tc := range map[string]struct {
		policy, sms, email string
		private            bool // the server has no public_url
		want               string
	}{
		"SMS":   {},
		"email": {policy: routed + emailFirst, email: "receipt_secrets: ['${WEBHOOK_SECRET}']"},

		"claim_first":   {policy: "order: claim_first\nroute: first\n" + smsFirst, want: "not allowed with claim_first (at-most-once)" + duplicates},
		"unknown: stop": {policy: routed + "unknown: stop\n" + smsFirst, want: "not allowed with unknown: stop" + duplicates},
		"keyed resend":  {policy: routed + "unknown: resend_keyed\n" + smsFirst, want: "not allowed with unknown: resend_keyed" + duplicates},
		"webhook": {policy: routed + "channels: [{channel: webhook, " + waits + "}, email]",
			want: "allowed only on sms and email, because no other channel confirms a delivery"},
		"last channel": {policy: routed + "channels: [{channel: email, give_up_after: 30s}, {channel: sms, await_receipt: true}]",
			want: "not allowed on the last channel, which has no fallback; remove this field"},
		"no route": {policy: "order: send_first\nchannels: [{channel: sms, await_receipt: true}, email]", want: "requires route: first; set it or remove this field"},

		"no public_url": {private: true, want: "account sms.main" + noReceipts + "set public_url"},
		"default account": {policy: routed + "channels: [{channel: sms, " + waits + "}, email]", private: true,
			want: "account sms.main" + noReceipts + "set public_url"},
		"no auth_token": {sms: "main: {" + withKey + "}", want: "account sms.main" + noReceipts + "set the account's auth_token"},
		"backup without auth_token": {sms: "main: {" + withToken + ", failover: {to: backup}}, backup: {" + withKey + "}",
			want: "account sms.backup" + noReceipts + "set the account's auth_token"},
		"gateway without receipts": {sms: "main: {provider: http, definition_file: gateway.yaml, from: Shop}",
			want: "account sms.main" + noReceipts + "add receipts to the gateway's definition"},
		"no receipt_secrets": {policy: routed + emailFirst, want: "account email.main" + noReceipts + "set the account's receipt_secrets or, for SES, receipt_provider and receipt_topics"},
	} {
		settings := "channels:\n  sms: {" + cmp.Or(tc.sms, "main: {"+withToken+"}") + "}\n" +
			"  email: {main: {smtp: 'smtp://mail.example.com', from: a@example.com, " + tc.email + "}}\n" +
			"  webhook: {out: {secrets: {default: ['${WEBHOOK_SECRET}']}}}\n"
		if !tc.private {
			settings += publicURL
		}
		dir := t.TempDir()
		err := os.CopyFS(dir, fstest.MapFS{
			FileName:                      {Data: []byte(settings)},
			"gateway.yaml":                {Data: []byte(gateway)},
			"policies/note.yaml":          {Data: []byte("expires_after: 1h\n" + cmp.Or(tc.policy, routed+smsFirst))},
			"templates/note/sms.yaml":     {Data: []byte("text: Hi")},
			"templates/note/email.yaml":   {Data: []byte("subject: Hi\ntext: Hi")},
			"templates/note/webhook.yaml": {Data: []byte("body: {text: Hi}")},
		})
		if err != nil {
			t.Fatal(err)
		}
		p := loadProject(t, Sources{File: filepath.Join(dir, FileName), Required: true})
		var got, want []string
		for _, problem := range p.Problems {
			if _, message, ok := strings.Cut(problem.Message, "].await_receipt: "); ok && !problem.Warning {
				got = append(got, message)
			}
		}
		if tc.want != "" {
			want = []string{tc.want}
		}
		if !slices.Equal(got, want) || tc.want == "" && p.Unusable() != nil {
			t.Errorf("%s: got the problems %v, want %q", name, p.Problems, want)
		}
	}
}
