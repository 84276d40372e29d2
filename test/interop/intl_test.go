//go:build interop

package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/localize"
)

// intlCall is one call of a formatting function. Argument is a currency or a style.
type intlCall struct{ Locale, Function, Argument, Value string }

// intlPart is an element of the result of Intl's formatToParts.
type intlPart struct{ Type, Value string }

// intlDifferences lists the calls that are not compared, as patterns for "locale function argument".
var intlDifferences = []struct{ calls, reason string }{
	{`^(ku-Latn-SY|syr-SY) money GBP|^yue-Hant-CN money JPY`, "CLDR's symbol is also that of the local currency"},
	{`^en-(BE|CH|CZ|DE|DK|EE|ES|FI|FR|GE|HU|IT|LT|LV|NL|NO|PL|PT|RO|SE|SI|SK|UA|150) money|^pt-CV money`, "Intl applies special formats for the local currency; we use the locale's standard pattern and separators"},
	{`^de-AT number`, "numbers use the same separators as money"},
	{`^(fi|smn) date full`, `the weekday is inflected, as in "on Friday"`},
	{`^haw date short`, "Intl writes the month in Roman numerals"},
	{`^(gaa|gv|kl|kw|lij|nds|oc|prg|szl|uz-Arab)(-\w+)? (date|time)`, "we use CLDR's unconfirmed formats, where Intl has none"},
	{`^vai-Latn date`, `without month names, we print a numeric date instead of "M01"`},
	{`^fr-CH (number|money)|^(ko|ko-KP|ku-Latn-IQ|ps-PK) time|^sr-Cyrl-ME time full`, "Node's ICU has other data than the CLDR packages"},
}

// intlPattern converts the output of JavaScript's Intl to a pattern that our output must match. It
// allows the known differences that apply to all locales.
func intlPattern(call intlCall, parts []intlPart) *regexp.Regexp {
	var pattern strings.Builder
	for i, part := range parts {
		text := regexp.QuoteMeta(part.Value)
		switch {
		case part.Type == "year":
			text = "2026" // a two-digit year makes a date ambiguous
		case part.Type == "era", i+1 < len(parts) && parts[i+1].Type == "era":
			text = " ?" // the calendar is always Gregorian, so the era is omitted
		case part.Type == "dayPeriod":
			text = "(" + text + "|am|pm|上午|下午)" // two periods a day, in lower case if Latin, as released
		case part.Type == "timeZoneName" && (call.Argument == "long" || strings.ContainsAny(part.Value, "0123456789")):
			text = "CES?T" // abbreviations come from the time zone database, not from CLDR
		}
		pattern.WriteString(text)
	}
	// Node replaces narrow no-break spaces in times.
	return regexp.MustCompile("^" + regexp.MustCompile("[ \u202f]").ReplaceAllString(pattern.String(), "[ \u202f]") + "$")
}

func intlCalls() (calls []intlCall) {
	for _, locale := range append(localize.Locales(), "en-US", "de-DE", "pt-BR", "zh-CN", "zh-HK", "zh-TW") {
		for _, number := range []string{"0", "1000", "-12345678.9995"} {
			calls = append(calls, intlCall{locale, "number", "", number})
		}
		for _, currency := range strings.Fields("USD EUR GBP JPY CNY INR BRL MXN CAD CHF SEK HUF IDR COP KWD BGN") {
			calls = append(calls, intlCall{locale, "money", currency, "1234567.895"}, intlCall{locale, "money", currency, "-1000"})
		}
		for _, style := range []string{"short", "medium", "long", "full"} {
			for month := 1; month <= 12; month++ {
				calls = append(calls, intlCall{locale, "date", style, fmt.Sprintf("2026-%02d-%02dT12:00:00Z", month, 2*month)})
			}
			calls = append(calls, intlCall{locale, "time", style, "2026-01-03T23:05:07Z"}, intlCall{locale, "time", style, "2026-07-04T19:05:07Z"})
		}
	}
	return calls
}

func (c intlCall) format() (string, error) {
	switch f := localize.New(c.Locale, "", "Europe/Berlin"); c.Function {
	case "number":
		return f.Number(c.Value)
	case "money":
		return f.Money(c.Value, c.Argument, false)
	case "date":
		return f.Date(c.Value, c.Argument)
	default:
		return f.Time(c.Value, c.Argument)
	}
}

func TestFormatting_MatchesIntl(t *testing.T) {
	t.Parallel()
	if version, err := exec.Command("node", "-p", "process.versions.cldr").Output(); err != nil || !bytes.HasPrefix(version, []byte("48.")) {
		t.Fatalf("Node has CLDR %q, %v; this test needs version 48, like internal/text/localize", version, err)
	}
	calls := intlCalls()
	input, _ := json.Marshal(calls)
	node := exec.CommandContext(t.Context(), "node", "intl.js")
	node.Stdin, node.Stderr = bytes.NewReader(input), os.Stderr
	var results [][]intlPart
	if output, err := node.Output(); err != nil || json.Unmarshal(output, &results) != nil || len(results) != len(calls) {
		t.Fatalf("got %d results for %d calls, %v", len(results), len(calls), err)
	}
	var exempt []*regexp.Regexp
	for _, d := range intlDifferences {
		exempt = append(exempt, regexp.MustCompile(d.calls))
	}
	compared, used := map[string]bool{}, make([]bool, len(exempt))
	for i, call := range calls {
		got, err := call.format()
		if err != nil {
			t.Fatalf("%v: %v", call, err)
		}
		if results[i] == nil {
			continue
		}
		compared[call.Locale] = true
		want := ""
		for _, part := range results[i] {
			want += part.Value
		}
		if got == want || intlPattern(call, results[i]).MatchString(got) {
			continue
		}
		name := call.Locale + " " + call.Function + " " + call.Argument
		if known := slices.IndexFunc(exempt, func(re *regexp.Regexp) bool { return re.MatchString(name) }); known >= 0 {
			used[known] = true
		} else {
			t.Errorf("%s of %s: got %q, Intl has %q", name, call.Value, got, want)
		}
	}
	if i := slices.Index(used, false); i >= 0 {
		t.Errorf("this difference no longer occurs: %s", intlDifferences[i].reason)
	}
	if t.Logf("compared %d locales", len(compared)); len(compared) < 600 {
		t.Error("want at least 600; is Node built with full ICU?")
	}
}
