package notifier_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

// A suppression matches every equivalent form of its address.
func TestSuppression_MatchesEverySpelling(t *testing.T) {
	t.Parallel()
	for _, same := range [][]string{
		{"+15555550100", "+1 (555) 555-0100", "001.555.555.0100", "tel:+1-555-555-0100"},
		{"ann@example.com", " Ann@Example.com ", "mailto:ann@example.com"},
		{"ann@xn--bcher-kva.example", "Ann@Bücher.example"},
		{"https://xn--bcher-kva.example/Hook", "https://bücher.example/Hook"},
		{strings.Repeat("0a", 32), strings.Repeat("0A", 32), "<" + strings.Repeat("0a0a0a0a ", 7) + "0a0a0a0a>"},
	} {
		for _, placed := range same {
			for _, sent := range same {
				s := notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: placed}}
				d := notifier.Delivery{Tenant: "shop", Address: notifier.Address{Value: sent}}
				if !s.Matches(&d) || !slices.Contains(d.EverySubject(), s.Subject()) {
					t.Errorf("the suppression of %q does not match %q", placed, sent)
				}
			}
		}
	}
	for _, apart := range [][2]string{
		{"fGh-1:APA91b", "fgh-1:apa91b"}, {"https://a.example/Hook", "https://a.example/hook"}, {"+15555550100", "+15555550101"}, {"abcdef", "ABCDEF"},
	} {
		s := notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: apart[0]}}
		if s.Matches(&notifier.Delivery{Tenant: "shop", Address: notifier.Address{Value: apart[1]}}) {
			t.Errorf("the suppression of %q matches %q", apart[0], apart[1])
		}
	}
}

func TestEverySubject_DeviceToken(t *testing.T) {
	t.Parallel()
	small := strings.Repeat("0a", 32)
	spellings := []string{small, strings.ToUpper(small), "0A" + small[2:]}
	want := notifier.Child("shop", "address", small)
	for _, value := range spellings {
		d := notifier.Delivery{Tenant: "shop", Address: notifier.Address{Value: value}}
		f := notifier.SuppressionFilter{Tenant: "shop", Address: value}
		for _, suppressed := range spellings {
			s := notifier.Suppression{Tenant: "shop", Address: notifier.Address{Value: suppressed}}
			if s.Subject() != want || !slices.Contains(d.EverySubject(), want) || !slices.Contains(f.EverySubject(), want) || !s.Matches(&d) {
				t.Errorf("%s: the suppression of %s is not found", value, suppressed)
			}
		}
	}
}
