package dashboard_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/html"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// hostile strings try to break out of an attribute, element, script, header or parameter.
var hostile = []string{
	`"><script>alert(1)</script>`, `' onfocus='alert(1)`, `</title></textarea><img src=x onerror=alert(1)>`, "a\r\nSet-Cookie: x=y",
	`&type=login_code#x?note=1`, `{{.Token}}`, `javascript:alert(1)`, `</script><!--`, `%22%3E%00`, `../../v1/pauses`,
}

// newFakeWithText returns a fake with text in every field that holds external input.
func newFakeWithText(t *testing.T, text string, now time.Time) *fake {
	t.Helper()
	f := newFake(t)
	quoted, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	at := now.Add(-3 * time.Hour)
	attempt := notifier.AttemptView{StartedAt: &at, FinishedAt: &at, Outcome: "unknown", Reason: notifier.ReasonReplyLost, ProviderStatus: text, ProviderID: text, Worker: text}
	one := notifier.DeliveryState{Channel: notifier.ChannelEmail, Account: text, Address: text, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost,
		PossibleEffects: 1, Attempts: []notifier.AttemptView{attempt}, Acts: []notifier.ActView{{At: now, Act: notifier.ActCancel, By: text, Why: text}},
		Receipts: []notifier.ReceiptView{{At: now, State: notifier.StateSent, ProviderStatus: text, ProviderID: text}}}
	f.addNotification(notifier.Notification{Type: text, Recipient: text, Key: text, AcceptedAt: now}, one)
	known := f.addNotification(notifier.Notification{Type: "price_drop", Recipient: text, Key: "k", AcceptedAt: now}, one)
	f.contents[known.Deliveries[0].ID] = notifier.Content(`{"subject": ` + string(quoted) + `, "text": ` + string(quoted) + `, "from": ` + string(quoted) + `}`)
	f.unresolved = []ledger.UnresolvedGroup{{Type: text, Channel: notifier.ChannelEmail, Account: text, State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost,
		Hour: at.UTC().Truncate(time.Hour), Count: 1, Oldest: at}}
	f.accounts = []alarm.AccountView{{Channel: notifier.ChannelEmail, Name: text, State: alarm.AccountStopped, Why: notifier.ReasonBreaker, Since: at, LastResponse: text}}
	f.pauses = []notifier.Pause{{ID: "pau_1", Type: text, Account: text, Tenant: text, Cause: notifier.PauseOperator, By: text, Why: text, Since: at}}
	f.fanouts = []fanout.Fanout{{ID: fanout.ID("default", "k"), Key: text, Type: text, CancelledAt: now, CancelledBy: text, CancelledWhy: text}}
	f.suppressions = []notifier.Suppression{{ID: "sup_1", Recipient: text, Type: text, By: text, Evidence: text}}
	known.Attachments = []notifier.AttachmentView{{Filename: text, ContentType: text}}
	f.degraded = []status.Problem{status.New(status.AccountMissing, status.Subject{Account: account.Key{Channel: notifier.ChannelSMS, Name: text}})}
	f.tallies = []ledger.Tally{{From: now, Type: text, Channel: notifier.ChannelEmail, State: notifier.StateSent, Count: 1}}
	return f
}

// pageStructure returns a page's elements, attribute names and link targets, without text or
// parameter values.
func pageStructure(a response) (all []string) {
	for n := range a.page.Descendants() {
		if n.Type != html.ElementNode {
			continue
		}
		element := n.Data
		for _, at := range n.Attr {
			element += " " + at.Key
			if at.Key == "href" || at.Key == "src" || at.Key == "action" {
				element += "=" + linkTarget(at.Val)
			}
		}
		all = append(all, element)
	}
	return all
}

func linkTarget(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return "nowhere: " + err.Error()
	}
	out := u.Scheme + u.Host + u.Path + "#" + u.Fragment
	for _, name := range []string{"type", "channel", "state", "reason", "within", "q", "note"} {
		if u.Query().Has(name) {
			out += " " + name
		}
	}
	return out
}

// External input never changes the structure, links or headers of a page.
func TestPages_EscapeUntrustedText(t *testing.T) {
	t.Parallel()
	now := time.Now()
	plain := newFakeWithText(t, "harmless", now)
	usual := newSite(plain.config())
	for _, text := range hostile {
		f := newFakeWithText(t, text, now)
		s := newSite(f.config())
		for _, path := range append(pagePathsOf(plain), "/notifications?q={}", "/notifications?type={}&state={}&within={}&cursor={}", "/attention?type={}", "/pauses?type={}", "/accounts?id=email.{}", "/suppressions?address={}&cursor={}", "/notifications?account={}", "/?range={}", "/?note={}", "/sign-in?next={}") {
			want := usual.get(t, strings.ReplaceAll(path, "{}", "harmless"))
			got := s.get(t, strings.ReplaceAll(path, "{}", url.QueryEscape(text)))
			if diff := cmp.Diff(pageStructure(want), pageStructure(got)); diff != "" {
				t.Errorf("%q changes %s:\n%s", text, path, diff)
			}
			want.Header().Del("Content-Length") // depends on the length of the text
			got.Header().Del("Content-Length")
			if diff := cmp.Diff(want.Header(), got.Header()); diff != "" {
				t.Errorf("%q changes the headers of %s:\n%s", text, path, diff)
			}
		}
		w := s.submitForm(t, "/pauses", "resume pau_1", url.Values{"why": {"x"}})
		w.wantText(t, http.StatusOK, strings.Join(strings.Fields("Resumed: type "+text), " "))
	}
}
