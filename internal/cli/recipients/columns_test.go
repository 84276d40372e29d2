package recipients

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFile_FlagsThatMatchNoColumn(t *testing.T) {
	t.Parallel()
	const (
		row    = "\nu1,a@example.com,+14155550101"
		flat   = `{"recipient":"u1","email":"a@example.com","phone_number":"+14155550101"}` + "\n"
		nested = `{"recipient":"u1","to":{"sms":"+14155550101"}}` + "\n"
	)
	for _, tt := range []struct {
		name, text, column, ignore string
		sendsSMS                   bool
		warning                    string
	}{
		{name: "exact header", text: "recipient,email,Phone" + row, ignore: "phone"},
		{name: "longer header", text: "recipient,email,Phone Number" + row, ignore: "phone",
			warning: `-ignore phone skips the addresses in column "Phone Number"`},
		{name: "channel", text: "recipient,email,Phone" + row, ignore: "phone_number sms",
			warning: `-ignore sms skips the addresses in column "Phone"`},
		{name: "landlines", text: "recipient,email,Phone Number,phone" + row, ignore: "phone notes", sendsSMS: true},
		{name: "absent landlines", text: "recipient,email,sms" + row, ignore: "phone", sendsSMS: true,
			warning: `-ignore phone does not match column "sms", whose addresses are still used`},
		{name: "only addresses", text: "recipient,name,Phone Number" + row, ignore: "phone", sendsSMS: true,
			warning: `-ignore phone does not match column "Phone Number", whose addresses are still used`},
		{name: "assigned column", text: "recipient,email,Phone Number" + row, column: "sms=phone number", ignore: "phone", sendsSMS: true},
		{name: "longer JSON key", text: flat + flat, ignore: "phone", sendsSMS: true,
			warning: `-ignore phone does not match column "phone_number", whose addresses are still used`},
		{name: "misspelled JSON key", text: flat, column: "email=emial", sendsSMS: true,
			warning: `no line of f has the column "emial", which -column refers to`},
		{name: "JSON key in a later line", text: flat + `{"recipient":"u2","Promo":"A"}`, column: "coupon=promo", sendsSMS: true},
		{name: "API format", text: nested + nested, ignore: "sms", sendsSMS: true,
			warning: `-column and -ignore do not apply to the lines of f that have a "to" object`},
		{name: "API format without flags", text: nested, sendsSMS: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var warnings []string
			columns := &Columns{ignored: strings.Fields(tt.ignore), Warn: func(s string) { warnings = append(warnings, s) }}
			if tt.column != "" {
				if err := columns.Assign(tt.column); err != nil {
					t.Fatal(err)
				}
			}
			first := describeRecipients(strings.NewReader(tt.text), columns)[0]
			if !strings.Contains(first, `"to":`) || strings.Contains(first, `"sms":`) != tt.sendsSMS {
				t.Errorf("got %s, want a recipient with SMS: %v", first, tt.sendsSMS)
			}
			if diff := cmp.Diff(tt.warning, strings.Join(warnings, "\n")); diff != "" {
				t.Errorf("warnings (-want +got):\n%s", diff)
			}
		})
	}
}

func TestFile_ValuesInUndeclaredColumn(t *testing.T) {
	t.Parallel()
	type result struct{ rejected, warnings int }
	optedOut := result{rejected: 2}
	for _, tt := range []struct {
		header, value string
		want          result
	}{
		{"Opted Out", "TRUE", optedOut},
		{"Unsubscribed", "x", optedOut},
		{"unsubscribed_at", "2026-05-03", optedOut},
		{"Email Opt Out", "1", optedOut},
		{"HasOptedOutOfEmail", "true", optedOut},
		{"Do Not Contact", "by request", optedOut},
		{"Unsubscribe", "TRUE", optedOut},
		{"Do Not Mail", "yes", optedOut},
		{"Unsubscribe", "https://shop.example/u/1", result{}},
		{"Unsubscribe", "mailto:leave@shop.example", result{}},
		{"Opt Out", "https://help.example/tickets/1", optedOut},
		{"Unsubscribe", "www.shop.example/u/1", result{}},
		{"Do Not Contact", "Never", optedOut},
		{"Unsubscribed On", "Never", result{}},
		{"Unsubscribed", "-", result{}},
		{"SMS Opt Out", "1", result{}},
		{"Unsubscribed", "no", result{}},
		{"unsubscribed_at", "NULL", result{}},
		{"unsubscribed_at", "0000-00-00 00:00:00", result{}},
		{"Notes", "", result{}},
		{"Notes", "called on 3 May", result{warnings: 1}},
		{"Survey Opt Out", "yes", result{warnings: 1}},
	} {
		var got result
		text := "recipient,email," + tt.header + strings.Repeat("\nu1,a@example.com,"+tt.value, 2)
		f, err := Open("f", strings.NewReader(text), &Columns{Warn: func(string) { got.warnings++ }})
		if err != nil {
			t.Fatal(err)
		}
		f.SkipField(defaultField(tt.header))
		for row := range f.Rows {
			if row.Err != nil {
				got.rejected++
			}
		}
		if got != tt.want {
			t.Errorf("%q under %q: got %+v, want %+v", tt.value, tt.header, got, tt.want)
		}
	}
}

func TestFile_DoNotMailAllowsSMS(t *testing.T) {
	t.Parallel()
	f, err := Open("f", strings.NewReader("recipient,sms,Do Not Mail\nu1,+14155550101,yes"), &Columns{})
	if err != nil {
		t.Fatal(err)
	}
	f.SkipField(defaultField("Do Not Mail"))
	if rows := slices.Collect(f.Rows); len(rows) != 1 || rows[0].Err != nil {
		t.Errorf("got %+v, want one valid row", rows)
	}
}

func TestFile_IgnoredAddressColumnStillIdentifiesRecipient(t *testing.T) {
	t.Parallel()
	columns := &Columns{ignored: []string{"email"}}
	if err := columns.Assign("recipient=Email Address"); err != nil {
		t.Fatal(err)
	}
	got := describeRecipients(strings.NewReader("Email Address,sms\na@example.com,+14155550101"), columns)[0]
	if !strings.Contains(got, `"recipient":"a@example.com"`) || strings.Contains(got, `"email":`) {
		t.Errorf("got %s, want the address as the recipient ID, and no email", got)
	}
}
