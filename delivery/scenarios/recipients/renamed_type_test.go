package recipients

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// renamed replaces a type with one or more successors.
func renamed(old string, successors ...string) deliverytest.Option {
	return func(_ *delivery.Config, policies map[string]string) {
		for _, typ := range successors {
			policies[typ] = policies[old] + "renamed_from: [" + old + "]\n"
		}
		delete(policies, old)
	}
}

// unsuppressType removes the suppressions that a filter by type lists, of which there must be at least one.
func unsuppressType(w *deliverytest.World, typ string) {
	w.T.Helper()
	list, err := w.Engine.Suppressions(w.T.Context(), notifier.SuppressionFilter{Tenant: "default", Type: typ, Limit: 100})
	if err != nil || len(list) == 0 {
		w.T.Fatalf("got %v, %v; want suppressions of %s", list, err, typ)
	}
	for _, s := range list {
		if _, err := w.Engine.Unsuppress("default", s.ID, "ann", "asked"); err != nil {
			w.T.Fatal(err)
		}
	}
}

func TestRenamedType_OldLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := deliverytest.OpenWorld(t, path, withEmailLinks)
		token := strings.TrimPrefix(sendAndReadLink(w, "digest", "k", "ann@example.com"), publicURL+notifier.UnsubscribePath)
		w.Stop()
		w = deliverytest.OpenWorld(t, path, withEmailLinks, renamed("digest", "weekly"))
		if _, err := w.Engine.Unsubscribe(token, "one click"); err != nil {
			t.Fatal(err)
		}
		want := func(req notifier.Request, state notifier.State) {
			t.Helper()
			if got := w.WaitEnded(w.Accept(req).ID).State; got != state {
				t.Errorf("%s: got %s, want %s", req.Key, got, state)
			}
		}
		want(emailRequest("weekly", "new name", "ann@example.com"), notifier.StateSuppressed)
		want(emailRequest("weekly", "other address", "bob@example.com"), notifier.StateSent)
		want(emailRequest("news", "other type", "ann@example.com"), notifier.StateSent)
		unsuppressType(w, "weekly")
		want(emailRequest("weekly", "resubscribed", "ann@example.com"), notifier.StateSent)
	})
}

func TestRenamedType(t *testing.T) {
	t.Parallel()
	restart := func(p *deliverytest.ProviderPair, rename deliverytest.Option) {
		p.Stop()
		p.World = deliverytest.OpenWorld(p.T, p.Path, p.Install, withOptOutTypes, rename)
	}
	unsubscribe := func(p *deliverytest.ProviderPair, typ string) notifier.Suppression {
		return p.Suppress(notifier.Suppression{Recipient: "u_1", Type: typ, Cause: notifier.CauseUnsubscribe, By: "ann"})
	}
	for name, test := range map[string]func(*deliverytest.ProviderPair){
		"a suppression of the new name blocks a message that waits under the old one": func(p *deliverytest.ProviderPair) {
			req := deliverytest.PairMessage("digest", "a")
			req.SendAt = time.Now().Add(time.Minute)
			id := p.Submit(req)
			restart(p, renamed("digest", "weekly"))
			unsubscribe(p, "weekly")
			p.Sleep(2 * time.Minute)
			p.WantTimeline(id, "suppressed suppression:")
		},
		"the parts of a split type share only the old suppressions": func(p *deliverytest.ProviderPair) {
			unsubscribe(p, "digest")
			restart(p, renamed("digest", "daily", "weekly"))
			sendEach(p, "old-", "daily", "weekly")
			unsuppressType(p.World, "digest")
			unsubscribe(p, "daily")
			sendEach(p, "", "daily", "weekly")
			p.WantLog("weekly:main")
		},
		"a filter pages through all names": func(p *deliverytest.ProviderPair) {
			restart(p, renamed("digest", "weekly"))
			older := unsubscribe(p, "digest")
			unsubscribe(p, "text")
			newer := unsubscribe(p, "weekly")
			for _, typ := range []string{"digest", "weekly"} {
				var got []string
				f := notifier.SuppressionFilter{Tenant: "default", Type: typ, Limit: 1}
				for range 3 {
					page, err := p.Engine.Suppressions(p.T.Context(), f)
					if err != nil || len(page) > 1 {
						p.T.Fatalf("got %v, %v; want at most one suppression", page, err)
					}
					for _, s := range page {
						got = append(got, s.ID)
						f.Before = s.ID
					}
				}
				if want := []string{newer.ID, older.ID}; !slices.Equal(got, want) {
					p.T.Errorf("%s: got %q, want %q", typ, got, want)
				}
			}
		},
		"a provider's refusal blocks the new name until START": func(p *deliverytest.ProviderPair) {
			p.Main.Set(refusedAfterStop)
			sendEach(p, "", "text")
			p.Main.Set(deliverytest.Working)
			restart(p, renamed("text", "offer"))
			sendEach(p, "", "offer")
			p.PostReceipt("sms.main", startReply("1"))
			sendEach(p, "next-", "offer")
			p.WantLog("text:main next-offer:main")
		},
		"a STOP that an operator lifted stays lifted": func(p *deliverytest.ProviderPair) {
			sendEach(p, "", "text")
			p.PostReceipt("sms.main", stopReply("1"))
			p.Sleep(time.Second)
			unsuppressType(p.World, "text")
			restart(p, renamed("text", "offer"))
			sendEach(p, "", "offer")
			p.WantLog("text:main offer:main")
		},
		"a provider's link in an old password reset blocks nothing": func(p *deliverytest.ProviderPair) {
			id := notifier.DeliveryID{Notification: p.Submit(deliverytest.PairMessage("reset", "a"))}
			restart(p, renamed("reset", "recovery"))
			p.PostReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: id, Address: "a@example.com", At: time.Now()})
			wantBlocked(p, "")
		},
	} {
		deliverytest.RunPair(t, name, test, withOptOutTypes)
	}
}
