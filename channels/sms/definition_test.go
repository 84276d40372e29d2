package sms_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/sms"
)

func readText(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Each typo yields one error, with its line and what is allowed.
func TestDefinition_Errors(t *testing.T) {
	t.Parallel()
	good := readText(t, "testdata/acme.yaml")
	for _, test := range [][3]string{
		{"url: https://api.acme.example/v1/messages\n", "", "1: url: is required"},
		{"url: https", "uri: https", `1: unknown field "uri"; allowed: url, basic_auth`},
		{"url: https://", "url: ", "1: url: invalid URL"},
		{"/v1/messages", "/v1/send?to={to}", "1: url: the placeholder {to} is not allowed here; allowed: {from}"},
		{"https://api", "https://{vars.token}", "1: url: placeholders are allowed only in the path"},
		{"https://api", "https://a:b@api", "1: url: must not contain credentials"},
		{"{vars.token}", "${TOKEN}", "2: headers.Authorization: environment variables are not expanded"},
		{"{vars.token}", "{text}", "2: headers.Authorization: the placeholder {text} is not allowed"},
		{"Authorization", "Host", "2: headers.Host: this header is controlled"},
		{"json:", "basic_auth: [a, b]\njson:", "2: headers.Authorization: this header is already set"},
		{"json:", "jsn:", `3: unknown field "jsn"`},
		{`"{text}"`, `"{txt}"`, "6: json.text: the placeholder {txt} is not allowed here; allowed: {to}, {to_digits}, {text}"},
		{`"{text}"`, `{text}`, `6: json.text: YAML reads {text} as a mapping; write "{text}" in quotes`},
		{`"{text}"`, `"<b>{text}</b>"`, "6: json.text: {text} must be the whole value"},
		{`"{text}"`, "Hello", `3: json: must have a field with the value "{text}"`},
		{`"{to}"`, `"{{to}}"`, "5: json.to[0]: braces are allowed only around a placeholder"},
		{`"{to}"`, `"1"`, "3: json: must contain the recipient"},
		{`"{from}"`, `"{encoding}"`, "1: encodings: must give both values"},
		{"id: id", "id: data[0].id", `8: id: invalid path "data[0].id"`},
		{"id: id", "id: ｉｄ", "8: id: invalid path"},
		{"code: error.code\n", "", "1: code: is required"},
		{"outcome: stop", "outcome: opt_out", `13: responses[2].outcome: unknown outcome "opt_out"; allowed: account, destination,`},
		{"[opted_out]", "[21]", "13: responses[2].code[0]: 21 is a number, not a string"},
		{"[opted_out]", "[]", "13: responses[2].code: must list"},
		{"[opted_out]", "[invalid_number]", "13: responses[2]: conflicts with the rule on line 12"},
		{"429", "503", "16: responses[5].status: 503 is always an unknown outcome"},
		{"429", "408", "16: responses[5].status: 408 is always an unknown outcome"},
		{"429", "302", "16: responses[5].status: 302 is always an unknown outcome"},
		{"429", "202", "16: responses[5]: a failure with status 202 needs a code"},
		{"status: 429, ", "", "16: responses[5]: needs a status"},
		{"status: 429, ", "text: 'a)|(b', ", "16: responses[5].text: error parsing regexp"},
		{"status: 429, ", "text: '.*', ", "16: responses[5].text: must not match an empty line"},
		{"status: 429, ", "status: 429, text: '', ", "16: responses[5].text: must not match an empty line"},
		{"status: 429, ", "text: [a], ", "16: responses[5].text"},
		{"status: 400, code: [opted_out]", "status: 200, text: STOP", "13: responses[2]: conflicts with the rule on line 11"},
		{"responses:\n", "responses:\n  - {status: 200, text: ERROR, outcome: rejected}\n", "12: responses[1]: needs text or a code"},
		{"responses:\n", "responses:\n  - {outcome: unlisted}\n", "11: responses[0]: the outcome unlisted must be the last rule"},
		{"outcome: throttled", "outcome: unlisted", "16: responses[5]: the outcome unlisted must be the last rule"},
		{"200", "409", "11: responses[0].status: the outcome sent requires"},
		{"  - {status: 200, outcome: sent}\n", "", "10: responses: needs a rule for success"},
		{"  - {status: 401, outcome: account}\n", "", "10: responses: needs a rule for wrong credentials"},
		{`"{receipt_url}"`, "x", `17: receipts: requires a field of json with the value "{receipt_url}"`},
		{"status: state", "status: state, stop: [x]", "17: receipts.code: is required"},
		{"status: state", "status: state, delivery: ref", "17: receipts.delivery: requires a field"},
		{"[failed, expired]", "[delivered]", "17: receipts.failed: shares a status"},
		{"check: https://api.acme.example/v1/balance", "sender_check: {url: https://a.example}", "18: sender_check.field: is required"},
	} {
		name := writeDefinition(t, strings.Replace(good, test[0], test[1], 1))
		wrong := gatewayAccount(name, "").Validate()
		if len(wrong) != 1 || wrong[0].Field != "definition_file" || !strings.HasPrefix(wrong[0].Message, name+":"+test[2]) {
			t.Errorf("%s as %s: got %v, want only %s", test[0], test[1], wrong, test[2])
		}
	}
	for text, want := range map[string]string{
		"":                                       "1: url: is required",
		strings.Replace(good, "json", "form", 1): "5: form.to: a form field must be a string",
		good + `form: {to: "{to}", a: "{text}"}`: "3: json: a request has one body",
	} {
		if got := fmt.Sprint(gatewayAccount(writeDefinition(t, text), "").Validate()); !strings.Contains(got, ".yaml:"+want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDefinition_InManual(t *testing.T) {
	t.Parallel()
	if !strings.Contains(readText(t, "../../docs/providers/sms-gateways.md"), readText(t, "testdata/acme.yaml")) {
		t.Error("the example in the manual differs from testdata/acme.yaml")
	}
}

func TestConfig_ValidateGateway(t *testing.T) {
	t.Parallel()
	const acme = "testdata/acme.yaml"
	plain := writeDefinition(t, strings.ReplaceAll(readText(t, acme), "https:", "http:"))
	longest := "https://" + strings.Repeat("a", 73)
	for _, test := range []struct {
		gateway string
		edit    func(*sms.Config)
		want    string
	}{
		{"vonage", func(c *sms.Config) { c.ReceiptURL = longest }, ""},
		{"vonage", func(c *sms.Config) { c.ReceiptURL = longest + "a" }, "provider: callback URLs would have 101 characters, but this gateway allows 100"},
		{"vonage", func(c *sms.Config) { delete(*c.Vars, "secret") }, "vars.secret: is required"},
		{"vonage", func(c *sms.Config) { (*c.Vars)["token"] = "x" }, "vars.token: is not used by the gateway's definition; allowed: key, secret"},
		{"vonage", func(c *sms.Config) { c.AuthToken = gatewaySecret }, "auth_token: applies only to twilio"},
		{"vonage", func(c *sms.Config) { c.DefinitionFile = acme }, "definition_file: requires provider: http"},
		{"vonage", func(c *sms.Config) { c.From = "MG0123456789abcdef0123456789abcdef" }, "from: invalid sender"},
		{"telnyx", func(c *sms.Config) { c.Vars = nil }, "vars.key: is required"},
		{"telnyx", func(c *sms.Config) { (*c.Vars)["key"] += "\nX-A: b" }, "vars.key: must not contain control characters"},
		{"telnyx", func(c *sms.Config) { c.From = "Shop" }, "vars.profile: is required with a sender name"},
		{"telnyx", func(c *sms.Config) { c.From, (*c.Vars)["profile"] = "Shop", "p1" }, ""},
		{acme, func(c *sms.Config) { c.DefinitionFile = "" }, "definition_file: is required"},
		{acme, func(c *sms.Config) { c.DefinitionFile = "testdata/missing.yaml" }, "definition_file: cannot read the definition"},
		{plain, func(*sms.Config) {}, ""},
		{plain, func(c *sms.Config) { c.AllowPrivate = false }, "definition_file: http://api.acme.example must be a public https URL"},
	} {
		c := gatewayAccount(test.gateway, "")
		test.edit(&c)
		wrong := c.Validate()
		got := fmt.Sprint(wrong)
		if len(wrong) != min(len(test.want), 1) || !strings.HasPrefix(got, "["+test.want) || strings.Contains(got, gatewaySecret) {
			t.Errorf("%s: got %s, want [%s]", test.gateway, got, test.want)
		}
	}
}
