package localize_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/localize"
)

var plainSpaces = strings.NewReplacer("\u00a0", " ", "\u202f", " ")

func TestMoney(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		locale, amount, code string
		minor                bool
		want                 string
	}{
		{"en-US", "49", "USD", false, "$49.00"},
		{"es-MX", "49", "MXN", false, "$49.00"},
		{"es-MX", "49", "USD", false, "USD 49.00"},
		{"es-EC", "49", "USD", false, "$49,00"},
		{"en-MX", "49", "USD", false, "US$49.00"},
		{"sv-NO", "49", "SEK", false, "49,00 SEK"},
		{"hu", "12345.5", "HUF", false, "12 346 Ft"},
		{"hu", "1234500", "HUF", true, "12 345 Ft"},
		{"id", "1500000", "IDR", true, "Rp 15.000"},
		{"es-CO", "1500000", "COP", true, "$ 15.000"},
		{"en", "15000", "IQD", true, "IQD 15"},
		{"bg", "1999", "bgn", true, "19,99 лв."},
	} {
		got, err := localize.New(tc.locale, "", "").Money(tc.amount, tc.code, tc.minor)
		if err != nil || plainSpaces.Replace(got) != tc.want {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}

func TestTime_KeepsOffsetWithoutZone(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ value, zone, want string }{
		{"2030-03-14T19:30:00-05:00", "", "19:30:00 GMT-05:00"},
		{"2030-03-14 19:30:00+0530", "", "19:30:00 GMT+05:30"},
		{"2030-03-14T19:30:00+00:00", "", "19:30:00 UTC"},
		{"2030-03-14T19:30:00-05:00", "UTC", "00:30:00 UTC"},
		{"2030-03-14T19:30:00-05:00", "Europe/Berlin", "01:30:00 CET"},
	} {
		if got, err := localize.New("en-GB", "", tc.zone).Time(tc.value, "long"); err != nil || got != tc.want {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}

func TestTime(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ locale, zone, style, want string }{
		{"zh-HK", "", "short", "上午9:05"},
		{"ko", "", "short", "오전 9:05"},
		{"en-CA", "", "short", "9:05 am"},
		{"en-GB", "GMT+05:30", "long", "14:35:00 GMT+05:30"},
		{"en-GB", "Europe/Dublin", "full", "10:05:00 IST"},
		{"de", "Europe/Berlin", "full", "11:05:00 Mitteleuropäische Sommerzeit"},
	} {
		got, err := localize.New(tc.locale, "", tc.zone).Time("2026-07-04T09:05:00Z", tc.style)
		if err != nil || plainSpaces.Replace(got) != tc.want {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}

// In every locale and style, the twelve months differ, and so do morning and evening.
func TestEveryLocale(t *testing.T) {
	t.Parallel()
	unexpanded := regexp.MustCompile(`\b(M01|[yEMdHhB]{4}|cccc|zzzz)\b|¤`)
	for _, locale := range localize.Locales() {
		f, seen := localize.New(locale, "", "Europe/Berlin"), map[string]bool{}
		distinct := func(got string, err error) {
			if err != nil || seen[got] || unexpanded.MatchString(got) {
				t.Errorf("%s: %q is ambiguous or incomplete: %v", locale, got, err)
			}
			seen[got] = true
		}
		for _, style := range []string{"short", "medium", "long", "full"} {
			clear(seen)
			for month := 1; month <= 12; month++ {
				distinct(f.Date(fmt.Sprintf("2026-%02d-14", month), style))
			}
			distinct(f.Time("2026-03-14T08:05:00Z", style))
			distinct(f.Time("2026-03-14T20:05:00Z", style))
		}
		for code := range strings.FieldsSeq("USD EUR GBP JPY CNY MXN CAD AUD SEK NOK DKK") {
			distinct(f.Money("1000", code, false))
			distinct(f.Money("-1000", code, false))
		}
	}
}
