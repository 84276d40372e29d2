package cli

import (
	"strings"
	"testing"
)

func TestCheck_SkipSecrets(t *testing.T) {
	t.Parallel()
	const config = `channels:
  email:
    main: {smtp: "smtp://shop:${SMTP_PASSWORD}@smtp.example.com:587", from: a@example.com}
  fcm:
    shop: {credentials_file: fcm.json}
  webpush:
    site: {vapid_private_key: "file:vapid.key", subject: "mailto:ops@example.com"}
`
	project := func(config, account string) map[string]string {
		return map[string]string{configName: config, "templates/a/email.yaml": "subject: Hi\ntext: Hi",
			"policies/a.yaml": "order: claim_first\nchannels: [{channel: email, account: " + account + "}]"}
	}
	const skipped = `notifier.yaml:3: not verified: channels.email.main.smtp, because the environment variable SMTP_PASSWORD is not set
notifier.yaml:5: not verified: channels.fcm.shop.credentials_file, because the file fcm.json does not exist
notifier.yaml:7: not verified: channels.webpush.site.vapid_private_key, because the file vapid.key does not exist
ok: 1 policy`
	for name, tc := range map[string]struct {
		files map[string]string
		flags string
		code  int
		want  string
	}{
		"valid":                  {project(config, "main"), "-skip-secrets -strict", 0, skipped},
		"as JSON":                {project(config, "main"), "-skip-secrets -json", 0, `"not_verified": [`},
		"without the flag":       {project(config, "main"), "-strict", 3, "add -skip-secrets"},
		"unknown account":        {project(config, "mian"), "-skip-secrets", 3, `policies/a.yaml:2: channels[0].account: unknown account "mian"`},
		"error on the same line": {project(strings.Replace(config, "a@example.com", "nobody", 1), "main"), "-skip-secrets", 3, "notifier.yaml:3: channels.email.main.from"},
		"malformed reference":    {project(strings.Replace(config, "SMTP_PASSWORD", "SMTP PASSWORD", 1), "main"), "-skip-secrets", 3, "invalid environment variable reference"},
		"missing gateway definition": {project(config+"  sms: {main: {provider: http, definition_file: acme.yaml, from: Shop, vars: {key: '${KEY}'}}}", "main"),
			"-skip-secrets", 3, "notifier.yaml:8: channels.sms.main.definition_file"},
		"unknown policy directory": {project(config+"policies: ${DIR}", "main"), "-skip-secrets", 3, "policies: the environment variable DIR is not set"},
		"placeholders stay local":  {project(config, "main"), "-skip-secrets -live", 2, "cannot be combined"},
	} {
		if out, code := runCheck(t, tc.files, strings.Fields(tc.flags)...); code != tc.code || !strings.Contains(out, tc.want) {
			t.Errorf("%s: got exit code %d and\n%swant %d and\n%s", name, code, out, tc.code, tc.want)
		}
	}
	if _, stderr, code := newCLI(t, nil).run("serve", "-skip-secrets"); code != 2 {
		t.Errorf("serve -skip-secrets: got exit code %d and %s, want a usage error", code, stderr)
	}
}

func TestCheckLive_PrintsWhatIsNotVerified(t *testing.T) {
	t.Parallel()
	out, code := runCheck(t, map[string]string{
		configName:                 "public_url: https://notify.example.com\nchannels: {webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw]}}}}",
		"policies/a.yaml":          "order: claim_first\nchannels: [{channel: webhook}]",
		"templates/a/webhook.yaml": "body: {hello: 1}",
		"templates/b/email.yaml":   "subject: Hi\ntext: Hi\nfrom: b@example.com",
	}, "-live")
	for _, want := range []string{"webhook.out: not verified: that receivers", "notifier.yaml:1: not verified: public_url", "templates/b/email.yaml:3: not verified: from"} {
		if code != 0 || !strings.Contains(out, want) {
			t.Errorf("got exit code %d and\n%swant 0 and %s", code, out, want)
		}
	}
}
