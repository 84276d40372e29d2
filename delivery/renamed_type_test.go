package delivery_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// renamed replaces a type with one or more successors.
func renamed(old string, successors ...string) option {
	return func(_ *delivery.Config, policies map[string]string) {
		for _, typ := range successors {
			policies[typ] = policies[old] + "renamed_from: [" + old + "]\n"
		}
		delete(policies, old)
	}
}

// unsuppressType removes the suppressions that a filter by type lists, of which there must be at least one.
func (w *world) unsuppressType(typ string) {
	w.t.Helper()
	list, err := w.engine.Suppressions(w.t.Context(), notifier.SuppressionFilter{Tenant: "default", Type: typ, Limit: 100})
	if err != nil || len(list) == 0 {
		w.t.Fatalf("got %v, %v; want suppressions of %s", list, err, typ)
	}
	for _, s := range list {
		if _, err := w.engine.Unsuppress("default", s.ID, "ann", "asked"); err != nil {
			w.t.Fatal(err)
		}
	}
}

func TestRenamedType_OldLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := openWorld(t, path, withEmailLinks)
		token := strings.TrimPrefix(w.sendAndReadLink("digest", "k", "ann@example.com"), publicURL+notifier.UnsubscribePath)
		w.stop()
		w = openWorld(t, path, withEmailLinks, renamed("digest", "weekly"))
		if _, err := w.engine.Unsubscribe(token, "one click"); err != nil {
			t.Fatal(err)
		}
		want := func(req notifier.Request, state notifier.State) {
			t.Helper()
			if got := w.waitEnded(w.accept(req).ID).State; got != state {
				t.Errorf("%s: got %s, want %s", req.Key, got, state)
			}
		}
		want(emailRequest("weekly", "new name", "ann@example.com"), notifier.StateSuppressed)
		want(emailRequest("weekly", "other address", "bob@example.com"), notifier.StateSent)
		want(emailRequest("news", "other type", "ann@example.com"), notifier.StateSent)
		w.unsuppressType("weekly")
		want(emailRequest("weekly", "resubscribed", "ann@example.com"), notifier.StateSent)
	})
}

func TestRenamedType(t *testing.T) {
	t.Parallel()
	restart := func(p *providerPair, rename option) {
		p.stop()
		p.world = openWorld(p.t, p.path, p.install, withOptOutTypes, rename)
	}
	unsubscribe := func(p *providerPair, typ string) notifier.Suppression {
		return p.suppress(notifier.Suppression{Recipient: "u_1", Type: typ, Cause: notifier.CauseUnsubscribe, By: "ann"})
	}
	for name, test := range map[string]func(*providerPair){
		"a suppression of the new name blocks a message that waits under the old one": func(p *providerPair) {
			req := pairMessage("digest", "a")
			req.SendAt = time.Now().Add(time.Minute)
			id := p.send(req)
			restart(p, renamed("digest", "weekly"))
			unsubscribe(p, "weekly")
			p.sleep(2 * time.Minute)
			p.wantTimeline(id, "suppressed suppression:")
		},
		"the parts of a split type share only the old suppressions": func(p *providerPair) {
			unsubscribe(p, "digest")
			restart(p, renamed("digest", "daily", "weekly"))
			p.sendEach("old-", "daily", "weekly")
			p.unsuppressType("digest")
			unsubscribe(p, "daily")
			p.sendEach("", "daily", "weekly")
			p.wantLog("weekly:main")
		},
		"a filter pages through all names": func(p *providerPair) {
			restart(p, renamed("digest", "weekly"))
			older := unsubscribe(p, "digest")
			unsubscribe(p, "text")
			newer := unsubscribe(p, "weekly")
			for _, typ := range []string{"digest", "weekly"} {
				var got []string
				f := notifier.SuppressionFilter{Tenant: "default", Type: typ, Limit: 1}
				for range 3 {
					page, err := p.engine.Suppressions(p.t.Context(), f)
					if err != nil || len(page) > 1 {
						p.t.Fatalf("got %v, %v; want at most one suppression", page, err)
					}
					for _, s := range page {
						got = append(got, s.ID)
						f.Before = s.ID
					}
				}
				if want := []string{newer.ID, older.ID}; !slices.Equal(got, want) {
					p.t.Errorf("%s: got %q, want %q", typ, got, want)
				}
			}
		},
		"a provider's refusal blocks the new name until START": func(p *providerPair) {
			p.main.set(refusedAfterStop)
			p.sendEach("", "text")
			p.main.set(working)
			restart(p, renamed("text", "offer"))
			p.sendEach("", "offer")
			p.postReceipt("sms.main", startReply("1"))
			p.sendEach("next-", "offer")
			p.wantLog("text:main next-offer:main")
		},
		"a STOP that an operator lifted stays lifted": func(p *providerPair) {
			p.sendEach("", "text")
			p.postReceipt("sms.main", stopReply("1"))
			p.sleep(time.Second)
			p.unsuppressType("text")
			restart(p, renamed("text", "offer"))
			p.sendEach("", "offer")
			p.wantLog("text:main offer:main")
		},
		"a provider's link in an old password reset blocks nothing": func(p *providerPair) {
			id := notifier.DeliveryID{Notification: p.send(pairMessage("reset", "a"))}
			restart(p, renamed("reset", "recovery"))
			p.postReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: id, Address: "a@example.com", At: time.Now()})
			p.wantBlocked("")
		},
	} {
		runPair(t, name, test, withOptOutTypes)
	}
}
