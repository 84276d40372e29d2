package cell

import (
	"fmt"
	"testing"
)

type conversion struct {
	text, locale, want string
	err                error
}

func checkConversions(t *testing.T, convert func(s, locale string) (string, error), cases []conversion) {
	t.Helper()
	for _, c := range cases {
		if got, err := convert(c.text, c.locale); got != c.want || err != c.err {
			t.Errorf("%q in %q: got %q, %v; want %q, %v", c.text, c.locale, got, err, c.want, c.err)
		}
	}
}

func TestNumber(t *testing.T) {
	checkConversions(t, Number, []conversion{
		{"750", "", "750", nil}, {"19.90", "", "19.90", nil}, {"19,90", "", "19.90", nil}, {"0.125", "", "0.125", nil},
		{"1,234.5", "", "1234.5", nil}, {"1.234,5", "", "1234.5", nil}, {"1.234.567", "", "1234567", nil},
		{"1\u202f234,567", "", "1234.567", nil}, {"1’234.50", "", "1234.50", nil}, {"12,34,567", "", "1234567", nil},
		{"\u22125", "", "-5", nil}, {"1e-05", "", "1e-05", nil}, {"1.250E+03", "", "1.250E03", nil},
		{"2.500", "de", "2500", nil}, {"2,500", "de", "2.500", nil}, {"2.500", "en", "2.500", nil}, {"2,500", "en-US", "2500", nil},
		{"2.500", "de-CH", "2.500", nil}, {"2,500", "fr", "2.500", nil},
		{"2.500", "", "", errAmbiguousNumber}, {"-2,500", "", "", errAmbiguousNumber}, {"2.500", "fr", "", errAmbiguousNumber},
		{"1,23457E+11", "", "", errRounded},
		{"$5", "", "", ErrNotNumber}, {"1,2,3", "", "", ErrNotNumber}, {"5%", "", "", ErrNotNumber}, {"", "", "", ErrNotNumber},
	})
}

func TestDate(t *testing.T) {
	checkConversions(t, Date, []conversion{
		{"2026-03-04T09:00:00Z", "", "2026-03-04T09:00:00Z", nil}, {"2026/3/4", "de", "2026-03-04", nil},
		{"14.03.2026", "", "2026-03-14", nil}, {"3/14/2026", "", "2026-03-14", nil}, {"3/03/2026", "", "2026-03-03", nil},
		{"4/3/2026", "en-GB", "2026-03-04", nil}, {"3/4/2026", "en-US", "2026-03-04", nil}, {"4. 3. 2026 09:00", "cs", "2026-03-04 09:00", nil},
		{"04-MAR-2026", "", "2026-03-04", nil}, {"March 4, 2026", "", "2026-03-04", nil}, {"soon", "", "soon", nil},
		{"3/4/2026", "", "", errAmbiguousDate}, {"3/4/2026", "en", "", errAmbiguousDate}, {"3/4/2026", "ja", "", errAmbiguousDate},
		{"14/3/2026", "en-US", "", errNoSuchDate}, {"30.02.2026", "", "", errNoSuchDate}, {"14/03/26", "en-GB", "", errShortYear},
		{"46085", "", "", errSerialDate},
	})
}

func TestBool(t *testing.T) {
	for want, texts := range map[string][]string{
		"true true":   {"t", "TRUE", "Y", "1", "WAHR"},
		"false true":  {"f", "False", "no", "0", "0,00", "FAUX", "None", "YANLIŞ", "N/A", "ΨΕΥΔΕΣ", "$0.00", "0,00\u00a0€", ".00", "0E-8", "0%"},
		"false false": {"Ann", "Na", "0000", "2"},
	} {
		for _, text := range texts {
			if got := fmt.Sprint(Bool(text)); got != want {
				t.Errorf("%q: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestList(t *testing.T) {
	for text, want := range map[string]string{
		`{a,"b, \"c\"",NULL,"NULL",""}`: `["a" "b, \"c\"" "NULL" ""] true`,
		`["a", 1.50, null]`:             `["a" "1.50"] true`,
		`{}`:                            `[] true`,
		`{"a":1}`:                       `[] false`,
		`{{1},{2}}`:                     `[] false`,
		`{a,`:                           `[] false`,
		`[May]`:                         `[] false`,
	} {
		if items, ok := List(text); fmt.Sprintf("%q %t", items, ok) != want {
			t.Errorf("%s: got %q, %t; want %s", text, items, ok, want)
		}
	}
}

func TestIsNullAndIsMissing(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		values        []string
		null, missing bool
	}{
		{[]string{`\N`, "NULL", "null", "(null)", "<NA>", "NaN", "NaT", "#N/A", "#NV"}, true, true},
		{[]string{"", "-", "NA", "Null", "None", "none", "n/a", "#n/a", "Nan", "Nat"}, false, true},
		{[]string{"N", "0", "false", "?", "✗", "Nina", "nullable"}, false, false},
	} {
		for _, s := range tc.values {
			if null, missing := IsNull(s), IsMissing(s); null != tc.null || missing != tc.missing {
				t.Errorf("%q: got null %t and missing %t, want %t and %t", s, null, missing, tc.null, tc.missing)
			}
		}
	}
}
