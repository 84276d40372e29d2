package config

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func writeFiles(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// An unreadable file causes one problem, without follow-on errors about its content.
func TestLoad_OneErrorPerUnreadableFile(t *testing.T) {
	t.Parallel()
	const (
		settings = "channels: {webhook: {out: {secrets: {default: [\"${WEBHOOK_SECRET}\"]}}}}\n"
		policy   = "order: claim_first\nchannels: [{channel: webhook}]\n"
		template = "body: {hello: 1}\n"
	)
	good := map[string]string{"notifier.yaml": settings, "policies/hello.yaml": policy, "templates/hello/webhook.yaml": template}
	for _, test := range []struct {
		name, from, to, text string // "from" is a file to remove, and "to" a file to write text to
		want                 []string
	}{
		{"nothing wrong", "", "notifier.yaml", settings, nil},
		{"byte-order mark", "", "notifier.yaml", "\ufeff" + settings, nil},
		{"configuration is no YAML", "", "notifier.yaml", "channels: [\n", []string{"notifier.yaml:2: invalid YAML: did not find expected node content"}},
		{"configuration with a tab", "", "notifier.yaml", "channels:\n\twebhook: {}\n",
			[]string{"notifier.yaml:2: invalid YAML: a tab is used for indentation; YAML requires spaces"}},
		{"accounts are no mapping", "", "notifier.yaml", "channels:\n  webhook: out\n", []string{`notifier.yaml:2: channels.webhook: "out" is not a mapping, such as {NAME: {endpoint: …, trust_endpoint: …, proxy: …, ca_file: …, allow_private: …}}`}},
		{"configuration is empty", "", "notifier.yaml", "", []string{
			"policies/hello.yaml:2: channels[0]: no account for webhook is configured; add one under channels.webhook in notifier.yaml"}},
		{"configuration called .yml", "notifier.yaml", "notifier.yml", settings, []string{
			"notifier.yml:1: file ignored: the configuration file must be named notifier.yaml; rename it or pass it with -config"}},
		{"configuration saved by Notepad", "notifier.yaml", "notifier.yaml.txt", settings, []string{
			"notifier.yaml.txt:1: file ignored: the configuration file must be named notifier.yaml; rename it or pass it with -config"}},
		{"configuration in capitals", "notifier.yaml", "Notifier.YML", settings, []string{
			"Notifier.YML:1: file ignored: the configuration file must be named notifier.yaml; rename it or pass it with -config"}},
		{"no configuration", "notifier.yaml", "other.yaml", settings, []string{
			"notifier.yaml:1: configuration file not found, so no provider accounts are defined; create it or pass another path with -config " +
				`("notifier init DIR" creates one in a new directory)`}},
		{"template is no YAML", "", "templates/hello/webhook.yaml", "body: [\n", []string{"templates/hello/webhook.yaml:2: invalid YAML: did not find expected node content"}},
		{"template called .yml", "templates/hello/webhook.yaml", "templates/hello/webhook.yml", template,
			[]string{"templates/hello/webhook.yml:1: template files must have the extension .yaml; rename it"}},
		{"template of a channel that is none", "templates/hello/webhook.yaml", "templates/hello/webhok.yaml", template,
			[]string{`templates/hello/webhok.yaml:1: unknown channel "webhok"; allowed: push, apns, fcm, webpush, email, sms, webhook, expo`}},
		{"template saved by Notepad, which alone is no error", "templates/hello/webhook.yaml", "templates/hello/webhook.yaml.txt", template, []string{
			`policies/hello.yaml:2: channels[0].template: template "hello" not found for webhook; create templates/hello/webhook.yaml`,
			"templates/hello/webhook.yaml.txt:1: warning: file ignored: template files must have the extension .yaml; rename it"}},
		{"policy is no YAML", "", "policies/hello.yaml", "order: [\n", []string{"policies/hello.yaml:2: invalid YAML: did not find expected node content"}},
		{"policy called .yml", "policies/hello.yaml", "policies/hello.yml", policy, []string{"policies/hello.yml:1: policy files must have the extension .yaml; rename it"}},
		{"policy with a channel in capitals", "", "policies/hello.yaml", "order: claim_first\nchannels: [{channel: Webhook}]\n", []string{
			`policies/hello.yaml:2: channels[0].channel: unknown channel "Webhook"; allowed: apns, fcm, webpush, email, sms, webhook, expo`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			files := maps.Clone(good)
			delete(files, test.from)
			files[test.to] = test.text
			dir := writeFiles(t, files)
			var got []string
			for _, p := range loadProject(t, Sources{File: filepath.Join(dir, FileName)}).Problems {
				got = append(got, strings.ReplaceAll(p.String(), dir+"/", ""))
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRead_SuggestsMisnamedFile(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"shop.yml": "{}\n"})
	_, _, err := Read(filepath.Join(dir, "shop.yaml"), true, testEnv)
	if want := "shop.yml exists: rename it or pass it with -config"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// Docker keeps the carriage returns of an environment file.
func TestRead_WindowsEnvironmentFile(t *testing.T) {
	t.Parallel()
	dir := writeFiles(t, map[string]string{"notifier.yaml": "listen: {http: \"127.0.0.1:${PORT}\"}\n"})
	c, problems, err := Read(filepath.Join(dir, FileName), true, func(string) string { return "8099\r" })
	if err != nil || len(problems) > 0 || c.Listen.HTTP != "127.0.0.1:8099" {
		t.Errorf("got %v, %v and %q, want 127.0.0.1:8099", err, problems, c.Listen.HTTP)
	}
}

// A "file:" reference works with the encodings of common editors.
func TestRead_ValueFileEncodings(t *testing.T) {
	t.Parallel()
	const key = "heOgTXkJ4czegbKFkOwHvNmlLe7JEkPCGtDBfbefBNg"
	wide := "\xff\xfe"
	for _, c := range []byte(key + "\r\n") {
		wide += string([]byte{c, 0})
	}
	for _, test := range []struct{ name, text, want string }{
		{"plain", key + "\n", ""},
		{"Notepad", "\ufeff" + key + "\r\n", ""},
		{"PowerShell", wide, ""},
		{"not UTF-8", "a\n\xe9\n", "channels.webpush.site.vapid_private_key: the file DIR/vapid.key: line 2 is not UTF-8; save the file as UTF-8"},
		{"the mark alone", "\ufeff", "channels.webpush.site.vapid_private_key: the file DIR/vapid.key is empty"},
	} {
		dir := writeFiles(t, map[string]string{"vapid.key": test.text,
			"notifier.yaml": "channels: {webpush: {site: {vapid_private_key: \"file:vapid.key\", subject: \"mailto:ops@example.com\"}}}\n"})
		c, problems, err := Read(filepath.Join(dir, FileName), true, testEnv)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, p := range problems {
			got += strings.ReplaceAll(p.Message, dir, "DIR")
		}
		if got != test.want || test.want == "" && c.Channels.WebPush["site"].VAPIDPrivateKey != key {
			t.Errorf("%s: got %q and the problem %q, want %q", test.name, c.Channels.WebPush["site"].VAPIDPrivateKey, got, test.want)
		}
	}
}
