package suppression

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// storedText holds the columns in which a choice is encoded.
type storedText struct{ Tenant, By, Cause, Type, Evidence string }

func textOf(s notifier.Suppression) storedText {
	return storedText{s.Tenant, s.By, string(s.Cause), s.Type, s.Evidence}
}

// Ledgers hold opt-outs and opt-ins in exactly this format.
func TestStoredFormat(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	m := newManager(t, f, "")
	d := notifier.Delivery{ID: notifier.DeliveryID{Notification: notifier.ID{1}}, Tenant: "shop"}
	optOut := func(typ string, r notifier.Receipt) {
		r.Channel = d.Lane.Channel
		r.Account = d.Lane.Account
		r.Address = d.Address.Value
		c, err := m.RecordOptOut(t.Context(), &r)
		enginetest.Must(t, err)
		d.Type = typ
		_, err = m.OptOut(t.Context(), &d, c)
		enginetest.Must(t, err)
	}
	d.Lane = notifier.Lane{Channel: notifier.ChannelSMS, Account: "main"}
	d.Address.Value = "+15555550100"
	optOut("a", notifier.Receipt{ProviderStatus: "replied STOP"})
	optOut("b", notifier.Receipt{ProviderStatus: "replied OPTOUT", SparesCodes: true})
	optOut("c", notifier.Receipt{ProviderStatus: "replied END", BackupsOnly: true})
	enginetest.Must(t, m.PrepareFromReceipt(&d, notifier.CauseStop, "failed 21610; "+d.ID.String()+", by receipt", time.Now())(t.Context()))
	d.Lane.Channel = notifier.ChannelEmail
	d.Address.Value = "ann@example.com"
	optOut("d", notifier.Receipt{ProviderStatus: "Subscription", List: "news"})
	enginetest.Must(t, m.OptIn(t.Context(), &notifier.Receipt{Channel: d.Lane.Channel, Account: "main", Address: d.Address.Value, List: "7"}, "shop"))

	var got []storedText
	for _, tenant := range []string{"", "shop"} {
		list, err := m.Suppressions(t.Context(), notifier.SuppressionFilter{Tenant: tenant, Limit: 100})
		enginetest.Must(t, err)
		for _, s := range slices.Backward(list) {
			got = append(got, textOf(s))
			if again := decode(&s).encode(); textOf(again) != textOf(s) {
				t.Errorf("decoding and encoding %q yields %q", textOf(s), textOf(again))
			}
		}
	}
	id := d.ID.String()
	want := []storedText{
		{"", "(choice)", "opt_out", ", via account main", "replied STOP"},
		{"", "(choice)", "opt_out_except_codes", ", via account main", "replied OPTOUT (codes exempt)"},
		{"", "(choice)", "opt_out_of_backups", ", via account main", "replied END"},
		{"", "(choice)", "opt_out", ", via account main, list news", "Subscription"},
		{"", "(choice)", "opt_in", ", via account main, list 7", "shop"},
		{"shop", "provider", "stop", "a", "replied STOP; " + id + ", via account main"},
		{"shop", "provider", "stop", "b", "replied OPTOUT (codes exempt); " + id + ", via account main"},
		{"shop", "provider", "stop", "c", "failed 21610; " + id + ", by receipt, via account main"},
		{"shop", "provider", "unsubscribe", "d", "Subscription; " + id + ", via account main, list news"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("stored rows (-want +got):\n%s", diff)
	}
}

func TestStoredFormat_Notes(t *testing.T) {
	t.Parallel()
	id := notifier.DeliveryID{Notification: notifier.ID{1}}.String()
	for want, c := range map[storedText]Choice{
		{"", "(choice)", "opt_out", ", via account main", "replied STOP (sender +15005550006)"}: {
			kind: optedOut, via: viaMain, status: "replied STOP",
		},
		{"shop", "provider", "stop", "a", "replied STOP (sender +15005550006) (codes exempt); " + id + ", via account main"}: {
			kind: optedOutExceptCodes, channel: notifier.ChannelSMS, via: viaMain, status: "replied STOP", listed: true, tenant: "shop", typ: "a", delivery: id,
		},
		{"shop", "provider", "stop", "a", "400 21610; " + id + ", attempt 1 (sender +15005550006), via account main"}: {
			kind: optedOut, channel: notifier.ChannelSMS, via: viaMain, status: "400 21610; " + id + ", attempt 1", listed: true, tenant: "shop", typ: "a",
		},
		{"shop", "provider", "unsubscribe", "a", "Subscription (topic tips); " + id + ", via account other, list news"}: {
			kind: optedOut, via: viaOther, list: "news", topic: "tips", status: "Subscription", listed: true, tenant: "shop", typ: "a", delivery: id,
		},
		{"", "(choice)", "opt_in", ", via account other, list news (topic tips)", "shop"}: {
			kind: optedIn, via: viaOther, list: "news", topic: "tips", tenant: "shop",
		},
	} {
		s := c.encode()
		if got := textOf(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := *decode(&s); got != c {
			t.Errorf("%q: decoded %+v, want %+v", want, got, c)
		}
	}
}

func TestDecode_IgnoresPhrasesInAPersonsNote(t *testing.T) {
	t.Parallel()
	got := decode(&notifier.Suppression{Cause: notifier.CauseStop, By: "ann", Evidence: "replied STOP (codes exempt), via account main"})
	if want := (Choice{kind: optedOut, listed: true, byPerson: true}); *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
