package request

import (
	"errors"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

func loadClaimFirst(t *testing.T, settings string) *policy.Policy {
	t.Helper()
	set, problems := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte("order: claim_first\n" + settings)}}, ".")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return set.Policy("t")
}

// invalidFieldOf returns the field of an error with CodeInvalid, or "" if err is nil.
func invalidFieldOf(t *testing.T, err error) string {
	t.Helper()
	if err == nil {
		return ""
	}
	e, ok := errors.AsType[*notifier.Error](err)
	if !ok || e.Code != notifier.CodeInvalid {
		t.Fatalf("got %v, want the code invalid", err)
	}
	return e.Field
}

func TestCheckData_TableCells(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		variable, text, locale string
		fits                   bool
	}{
		{"{type: number}", "1.234,50", "", true},
		{"{type: number}", "2.500", "de-DE", true},
		{"{type: number}", "2.500", "", false},
		{"{type: number}", "five", "", false},
		{"{type: boolean}", "FALSE", "", true},
		{"{type: boolean}", "maybe", "", false},
		{"{type: list}", "{a,b}", "", true},
		{"{type: list}", "a", "", false},
		{"{type: object}", "{}", "", false},
		{"{type: string}", "0041", "", true},
		{"{one_of: [f, t]}", "f", "", true},
		{"{one_of: [f, t]}", "false", "", false},
	} {
		req := &notifier.Request{Data: map[string]any{"v": tc.text}, Cells: []string{"v"}, CellLocale: tc.locale}
		err := checkData(loadClaimFirst(t, "channels: [sms]\ndata: {v: "+tc.variable+"}"), req)
		if fits := invalidFieldOf(t, err) == ""; fits != tc.fits {
			t.Errorf("%q as %s: got %v, want it to fit: %t", tc.text, tc.variable, err, tc.fits)
		}
		if req.Data["v"] != tc.text {
			t.Errorf("%q as %s: the request's value changed to %v", tc.text, tc.variable, req.Data["v"])
		}
	}
}

func TestCheckRequirements(t *testing.T) {
	t.Parallel()
	const (
		entity     = "channels: [sms]\nrequire_entity: true"
		attachment = "channels: [email, sms]\nattachments: {max_bytes: 100, required: true}"
	)
	email := map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: "ann@example.com"}}}
	sms := map[notifier.Channel][]notifier.Address{notifier.ChannelSMS: {{Value: "+12025550123"}}}
	file, logo := notifier.Attachment{Filename: "a.pdf"}, notifier.Attachment{Filename: "a.png", ContentID: "logo"}
	for name, tc := range map[string]struct {
		settings string
		req      notifier.Request
		want     string
	}{
		"no entity":                  {entity, notifier.Request{To: sms}, "entity"},
		"entity":                     {entity, notifier.Request{To: sms, Entity: "order-1", Version: 1}, ""},
		"email without a file":       {attachment, notifier.Request{To: email}, "attachments"},
		"email with an inline image": {attachment, notifier.Request{To: email, Attachments: []notifier.Attachment{logo}}, "attachments"},
		"email with a file":          {attachment, notifier.Request{To: email, Attachments: []notifier.Attachment{logo, file}}, ""},
		"SMS without a file":         {attachment, notifier.Request{To: sms}, ""},
		"optional file":              {"channels: [email]\nattachments: {max_bytes: 100}", notifier.Request{To: email}, ""},
	} {
		if got := invalidFieldOf(t, checkRequirements(loadClaimFirst(t, tc.settings), &tc.req)); got != tc.want {
			t.Errorf("%s: got an error at %q, want %q", name, got, tc.want)
		}
	}
}
