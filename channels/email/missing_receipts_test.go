package email

import (
	"strings"
	"testing"
)

func TestMissingForReceipts_NamesTheProvidersSetting(t *testing.T) {
	t.Parallel()
	for provider, want := range map[string]string{
		"ses":     "account's receipt_topics",
		"mailgun": "account's receipt_secrets",
		"":        "receipt_secrets or, for SES, receipt_provider and receipt_topics",
	} {
		if got := (Config{Provider: provider}).MissingForReceipts(); !strings.HasSuffix(got, want) {
			t.Errorf("provider %q: got %q, want it to end with %q", provider, got, want)
		}
	}
}
