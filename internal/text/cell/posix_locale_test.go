package cell

import "testing"

func TestLocaleWithPOSIXSuffix(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ locale, date, number string }{
		{"en_GB.UTF-8", "2027-04-03", "2.500"},
		{"en_US.UTF-8", "2027-03-04", "2.500"},
		{"en_IE@euro", "2027-04-03", "2.500"},
		{"es_MX.utf8", "2027-04-03", "2.500"},
		{"de_DE.UTF-8", "2027-04-03", "2500"},
	} {
		if got, err := Date("03/04/2027", tc.locale); got != tc.date {
			t.Errorf("%s: got the date %q, %v; want %s", tc.locale, got, err, tc.date)
		}
		if got, err := Number("2.500", tc.locale); got != tc.number {
			t.Errorf("%s: got the number %q, %v; want %s", tc.locale, got, err, tc.number)
		}
	}
	if got, err := Date("03/04/2027", "en.UTF-8"); err == nil {
		t.Errorf("English without a region: got %s, want an error", got)
	}
}
