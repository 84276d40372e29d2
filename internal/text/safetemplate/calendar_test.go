package safetemplate_test

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

func TestCell_Calendars(t *testing.T) {
	const hijri, buddhist, noSuchDay = "Persian or Hijri calendar", "Buddhist calendar, so the weekday", "cannot be read as a Gregorian date"
	for _, tt := range []struct{ template, x, fileLocale, recipient, want, wantErr string }{
		{`{{date .x "long"}}`, "1405/10/13", "fa-IR", "fa", "", hijri},
		{`{{.x | date}}`, "1405/10/13", "FA_ir.UTF-8", "en", "", hijri},
		{`{{date .x "long"}}`, "24/07/1448", "ar-SA", "ar", "", hijri},
		{`{{date .x "full"}}`, "1405/10/13", "fa", "ja", "", hijri},
		{`{{date (default "" .x) "long"}}`, "1405/10/13", "fa", "en", "", hijri},
		{`{{range .x}}{{date . "long"}}{{end}}`, "{1405/10/13}", "fa", "en", "", hijri},
		{`{{time .x}}`, "1405/10/13 09:00+03:30", "fa", "en", "", hijri},
		{`{{date .x "short"}}`, "1405/06/30 23:00Z", "fa", "en", "", hijri},
		{`{{date .x "short"}}`, "1405/02/31", "fa", "fa", "", noSuchDay},
		{`{{date .x "full"}}`, "3/1/2570", "th-TH", "th", "", buddhist},
		{`{{date .x "full"}}`, "3/1/2490", "th", "th", "", buddhist},
		{`{{date .x "long"}}`, "29/2/2567", "th", "th", "", noSuchDay},

		// These print nothing that depends on the calendar.
		{`{{.x}} {{date .x "short"}} {{lt .x "1405-11-01"}}`, "1405/10/13", "fa", "fa", "1405/10/13 1405/10/13 true", ""},
		{`{{date .x}}`, "24/07/1448", "ar-SA", "ar", "24\u200f/07\u200f/1448", ""},
		{`{{date .x "long"}}`, "3/1/2570", "th-TH", "th", "3 มกราคม 2570", ""},
		{`{{time .x}}`, "3/1/2570 09:00+07:00", "th-TH", "de", "09:00", ""},

		// These are Gregorian.
		{`{{date .x "full"}}`, "2027/01/03", "fa-IR", "en", "Sunday, January 3, 2027", ""},
		{`{{date .x "full"}}`, "3/1/2027", "th", "en", "Sunday, January 3, 2027", ""},
		{`{{date .x "long"}}`, "1405/10/13", "en-GB", "en", "October 13, 1405", ""},
		{`{{date .x "long"}}`, "1405/10/13", "arn", "en", "October 13, 1405", ""},
	} {
		template, err := safetemplate.Parse(tt.template, safetemplate.Text)
		if err != nil {
			t.Fatal(err)
		}
		got, err := template.RenderFor(safetemplate.Locale{Recipient: tt.recipient}, safetemplate.NewBudget(), map[string]any{"x": safetemplate.Cell(tt.x, tt.fileLocale)})
		if got != tt.want || (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
			t.Errorf("%s with %q in %s: got %q, %v; want %q, error %q", tt.template, tt.x, tt.fileLocale, got, err, tt.want, tt.wantErr)
		}
	}
}
