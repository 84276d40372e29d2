package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/channels/simulate"
)

// plantedParts are the parts of the planted secrets that no message may contain.
var plantedParts = []string{"Zq7Xw2Kd9", "Vb4Nm8Rt1", "Hy6Jc3Lp5"}

var plantedSecrets = map[string]string{
	"token":       "Zq7Xw2Kd9//Vb4Nm8Rt1+Hy6Jc3Lp5" + strings.Repeat("x", 200),
	"private key": "-----BEGIN PRIVATE KEY-----\nZq7Xw2Kd9//Vb4Nm8Rt1\nHy6Jc3Lp5==\n-----END PRIVATE KEY-----\n",
	"JSON":        `{"private_key": "Zq7Xw2Kd9\nVb4Nm8Rt1", "token_uri": "https://Hy6Jc3Lp5"}`,
	"URL":         "https://Zq7Xw2Kd9:Vb4Nm8Rt1@example.com:99999/Hy6Jc3Lp5 x",
}

// plantInEachString calls try once for each string that type t can contain, with node changed to have value there.
func plantInEachString(t reflect.Type, node *yaml.Node, path, value string, try func(path string)) {
	saved := *node
	defer func() { *node = saved }()
	child := func(key string, of reflect.Type) {
		outer := *node
		defer func() { *node = outer }()
		node.Kind, node.Tag = yaml.MappingNode, ""
		for i := 0; i < len(node.Content); i += 2 {
			if node.Content[i].Value == key {
				plantInEachString(of, node.Content[i+1], path+"."+key, value, try)
				return
			}
		}
		added := &yaml.Node{}
		node.Content = append(node.Content[:len(node.Content):len(node.Content)], &yaml.Node{Kind: yaml.ScalarNode, Value: key}, added)
		plantInEachString(of, added, path+"."+key, value, try)
	}
	switch t.Kind() {
	case reflect.String:
		*node = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: value}
		try(path)
	case reflect.Pointer:
		plantInEachString(t.Elem(), node, path, value, try)
	case reflect.Slice:
		if len(node.Content) == 0 {
			*node = yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{{}}}
		}
		plantInEachString(t.Elem(), node.Content[0], path+"[0]", value, try)
	case reflect.Map:
		if len(node.Content) == 0 {
			child("name", t.Elem())
			return
		}
		// Each account is tried alone, which is much faster.
		for i := 0; i < len(saved.Content); i += 2 {
			node.Content = saved.Content[i : i+2]
			child(saved.Content[i].Value, t.Elem())
		}
	case reflect.Struct:
		for f := range t.Fields() {
			switch name, options, _ := strings.Cut(f.Tag.Get("yaml"), ","); {
			case options == "inline":
				plantInEachString(f.Type, node, path, value, try)
			case name != "" && name != "-":
				child(name, f.Type)
			}
		}
	default:
	}
}

// No problem quotes a secret, whichever setting refers to it.
func TestLoad_NeverQuotesSecrets(t *testing.T) {
	t.Parallel()
	const sms, email = `from: "+15005550006"`, "from: a@example.com"
	for name, text := range map[string]string{
		"settings": "api_keys: [{name: a, scopes: [send], sha256: " + strings.Repeat("a", 64) + "}]\ntls: {cert_file: server.pem, key_file: server-key.pem}",
		"apns": "{a: {key_file: AuthKey.p8, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox}, " +
			`b: {key: "file:AuthKey.p8", key_id: SIMKEY0001, team_id: SIMTEAM001, topic: com.example.shop, environment: sandbox}}`,
		"fcm":     `{a: {credentials_file: service-account.json}, b: {credentials: "file:service-account.json"}}`,
		"expo":    `{a: {access_token: token}}`,
		"webpush": `{a: {vapid_private_key: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE, subject: "mailto:ops@example.com"}}`,
		"email": "{a: {smtp: smtp://a@example.com, " + email + "}, b: {provider: mailgun, api_key: key, domain: example.com, " + email + "}, " +
			"c: {provider: ses, region: eu-west-1, aws: {access_key_id: id, secret_access_key: key}, " + email + "}}",
		"sms": "{a: {provider: twilio, account_sid: AC" + strings.Repeat("0", 32) + ", auth_token: token, " + sms + "}, " +
			"b: {provider: vonage, vars: {key: a, secret: b}, " + sms + "}, c: {provider: http, " + sms + "}}",
		"webhook": `{a: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw]}, headers: {"https://example.com": {Authorization: a}}}}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if _, err := simulate.Init(dir, simulate.Config{}); err != nil {
				t.Fatal(err)
			}
			prefix := ".channels." + name + "."
			if name != "settings" {
				text = "channels: {" + name + ": " + text + "}"
			}
			var doc yaml.Node
			if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
				t.Fatal(err)
			}
			tried := 0
			for _, reference := range []string{"${SECRET}", "file:secret"} {
				plantInEachString(reflect.TypeFor[File](), doc.Content[0], "", reference, func(path string) {
					if strings.HasPrefix(path, prefix) || name == "settings" && !strings.HasPrefix(path, ".channels.") {
						tried++
						checkNoSecretIsQuoted(t, dir, &doc, path+": "+reference)
					}
				})
			}
			if tried < 10 {
				t.Errorf("only %d settings were tried", tried)
			}
		})
	}
}

func checkNoSecretIsQuoted(t *testing.T, dir string, doc *yaml.Node, setting string) {
	t.Helper()
	text, err := yaml.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	for kind, secret := range plantedSecrets {
		for name, content := range map[string]string{FileName: string(text), "secret": secret} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Load(Sources{File: filepath.Join(dir, FileName)}, func(string) string { return secret })
		if err != nil {
			t.Fatal(err)
		}
		printed := fmt.Sprint(p.Problems, p.Unusable(), p.NoPolicy())
		for _, part := range plantedParts {
			if strings.Contains(strings.ToLower(printed), strings.ToLower(part)) {
				t.Errorf("%s prints the %s: %.600s", setting, kind, printed)
				break
			}
		}
	}
}

// A key that is pasted where its path or a list belongs is not quoted either.
func TestRead_NeverQuotesPastedSecrets(t *testing.T) {
	t.Parallel()
	for _, format := range []string{
		"channels: {apns: {a: {key_file: %q}}}", "channels: {fcm: {a: {credentials_file: %q}}}", "tls: {cert_file: a, key_file: %q}",
		"channels: {apns: {a: {key: %q, key_id: SIMKEY0001, team_id: SIMTEAM001, topic: a.b, environment: sandbox}}}", "channels: {fcm: {a: {credentials: %q}}}",
		"channels: {email: {a: {receipt_secrets: %q}}}", "channels: {webhook: {a: {secrets: {default: %q}}}}", "channels: {sms: {a: {vars: %q}}}",
	} {
		for _, kind := range []string{"private key", "JSON"} {
			file := filepath.Join(t.TempDir(), FileName)
			if err := os.WriteFile(file, fmt.Appendf(nil, format, plantedSecrets[kind]), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, problems, err := Read(file, true, testEnv); err != nil || len(problems) == 0 || strings.Contains(fmt.Sprint(problems), plantedParts[0]) {
				t.Errorf("%s with a %s: got %v, %v; want a problem without the secret", format, kind, problems, err)
			}
		}
	}
}
