package templates_test

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/templates"
)

func TestRenderFor_SMSPunctuation(t *testing.T) {
	t.Parallel()
	data := map[string]any{"comment": "Leave it at the door", "own": "Łucja… −1", "total": -5, "day": "2026-04-03"}
	for _, tc := range []struct{ text, locale, sms, email string }{
		{`{{truncate 10 .comment}}`, "", "Leave i...", "Leave it…"},
		{`{{truncate 20 .comment}}`, "", "Leave it at the door", "Leave it at the door"},
		{`{{truncate 3 .comment}}`, "", "Lea", "Le…"},
		{`{{money .total "SEK"}}`, "sv-SE", "-5,00\u00a0kr", "−5,00\u00a0kr"},
		{`{{number .total}} {{number .total 1}}`, "fi", "-5 -5,0", "−5 −5,0"},
		{`{{plural .total "other" "#…"}}`, "nb", "-5…", "−5…"},
		{`{{date .day "long"}}`, "ca", "3 d'abril del 2026", "3 d’abril del 2026"},
		{`{{truncate 20 .own}} {{money 5 "INR"}}`, "en-IN", "Łucja… −1 ₹5.00", "Łucja… −1 ₹5.00"},
	} {
		set, problems := templates.Load(fstest.MapFS{
			"t/sms.yaml":   {Data: []byte("text: '" + tc.text + "'")},
			"t/email.yaml": {Data: []byte("subject: Hi\ntext: '" + tc.text + "'")},
		}, ".")
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for ch, want := range map[notifier.Channel]string{notifier.ChannelSMS: tc.sms, notifier.ChannelEmail: tc.email} {
			if fields, err := set.Find("t", ch, "").RenderFor(tc.locale, "", data); err != nil || fields["text"] != want {
				t.Errorf("%s in %s: got %q, %v; want %q", tc.text, ch, fields["text"], err, want)
			}
		}
	}
}
