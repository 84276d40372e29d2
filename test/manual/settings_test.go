package manual

import (
	"regexp"
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

var firstYAMLBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// readFirstYAML returns the first YAML example on a page under docs/.
func readFirstYAML(t *testing.T, page string) string {
	t.Helper()
	found := firstYAMLBlock.FindStringSubmatch(e2e.ReadManualPage(t, page))
	if found == nil {
		t.Fatalf("%s has no YAML example", page)
	}
	return found[1]
}

// TestManual_Settings applies the settings that a page describes to the quick start, and checks their effect.
func TestManual_Settings(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const sendOrder = "notifier send -type order_shipped -recipient u_42 -key order-5/shipped -to email=ann@example.com " +
		"-data order_id=5 -data carrier=DHL"
	for page, example := range map[string]shellExample{
		"email-providers.md": {
			commands: []string{
				`awk '{ print } /smtp:/ {
					print "      receipt_provider: postmark"
					print "      receipt_secrets: [simulated-password]"
				}' notifier.yaml >edited && mv edited notifier.yaml`,
				reloadCommand,
				sendOrder + " -wait 30s",
				`curl -u user:simulated-password http://127.0.0.1:8080/v1/receipts/email.main -d '{"RecordType": "Bounce",
					"Type": "HardBounce", "BouncedAt": "'$(date -u +%FT%TZ)'",
					"Metadata": {"delivery": "'$(notifier status -key order-5/shipped | grep -o 'dlv_.*')'"}}'`,
				"notifier status -key order-5/shipped",
			},
			output: "receipt … rejected (invalid_address) HardBounce",
		},
		"recipes.md": {
			commands: []string{
				"sed '/^caps:/,$d' policies/login_code.yaml >edited && mv edited policies/login_code.yaml",
				"cat >>policies/login_code.yaml <<'END'\n" + readFirstYAML(t, "guides/recipes.md") + "END",
				reloadCommand,
				"notifier send -type login_code -recipient u_42 -key login-8 -to sms=+447700900123 -data code=481516 -wait 10s",
				"notifier caps",
			},
			output: "CAP TYPES CHANNELS USED RETRIES WINDOW THEN FREES AT\nabroad GB login_code sms 1/20 0/19 1h suppress",
		},
		"regions.md": {
			commands: []string{
				"cat >>notifier.yaml <<'END'\n" + readFirstYAML(t, "operations/regions.md") + "END",
				stopCommand,
				"notifier serve &",
				sendOrder + " -home us",
			},
			output: "notifier: wrong_region (home): this server is in region eu, but the request's home is us;",
		},
	} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			startInstallation(t).runExamples(t, []shellExample{example})
		})
	}
}
