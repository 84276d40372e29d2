package recipients

import (
	"context"
	"encoding/base64"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const (
	publicURL = "https://notify.example.com"
	digest    = "order: send_first\nchannels: [{channel: email}]\nexpires_after: 1h\nunsubscribe: true\n" +
		"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 8, max_unknown: 3}\n"
)

func withEmailLinks(c *delivery.Config, policies map[string]string) {
	policies["digest"] = digest
	policies["notes"] = strings.Replace(digest, "unsubscribe: true\n", "", 1)
	policies["news"] = digest
	c.Kinds[notifier.ChannelEmail] = deliverytest.FakeKind{Name: notifier.ChannelEmail}
	c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"main": {Channel: c.Accounts[notifier.ChannelAPNs]["shop"].Channel}}
	c.PublicURL, c.LinkSecret = publicURL, c.Ledger.Database().(*deliverytest.FaultyLedger).LinkSecret()
}

// sendAndReadLink sends an email and returns its unsubscribe link.
func sendAndReadLink(w *deliverytest.World, typ, key, address string) string {
	w.T.Helper()
	var links []string
	w.Provider.Answer = func(_ context.Context, n int, c *channels.Call) channels.Result {
		links = append(links, c.Unsubscribe)
		if n < 3 {
			return deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
		}
		return deliverytest.NewResult(notifier.OutcomeSent, "")
	}
	if d := w.WaitEnded(w.Accept(emailRequest(typ, key, address)).ID); d.State != notifier.StateSent {
		w.T.Fatalf("got %s, want it sent", d.State)
	}
	if links = slices.Compact(links); len(links) != 1 {
		w.T.Fatalf("got the links %q, want the same in three attempts", links)
	}
	return links[0]
}

func emailRequest(typ, key, address string) notifier.Request {
	r := deliverytest.NewRequest(typ, key)
	r.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: address}}}
	return r
}

func TestUnsubscribe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := deliverytest.OpenWorld(t, path, withEmailLinks)
		link := sendAndReadLink(w, "digest", "k", "ann@example.com")
		sealed, ok := strings.CutPrefix(link, publicURL+notifier.UnsubscribePath)
		raw, err := base64.RawURLEncoding.DecodeString(sealed)
		if !ok || err != nil || strings.Contains(string(raw), "ann") || strings.Contains(string(raw), "digest") {
			t.Fatalf("got %s: %q, %v; want an encrypted link", link, raw, err)
		}
		if s, err := w.Engine.Unsubscription(sealed); err != nil || s.Address.Value != "ann@example.com" || len(listSuppressions(w)) != 0 {
			t.Errorf("preview: got %+v, %v, with %d suppressions; want ann's address and no suppression", s, err, len(listSuppressions(w)))
		}
		w.Stop()

		// The link works in a later process that has neither the delivery nor its type.
		w = deliverytest.OpenWorld(t, path, withEmailLinks, func(_ *delivery.Config, policies map[string]string) { delete(policies, "digest") })
		var first notifier.Suppression
		for range 3 {
			s, err := w.Engine.Unsubscribe(sealed, "by hand")
			if err != nil || first.ID != "" && s.ID != first.ID {
				t.Fatalf("got %+v, %v, want the first: %+v", s, err, first)
			}
			first = s
		}
		list := listSuppressions(w)
		if len(list) != 1 {
			t.Fatalf("got %+v, want one", list)
		}
		got := list[0]
		if !strings.HasPrefix(got.Evidence, "the link in dlv_") || !strings.HasSuffix(got.Evidence, ", by hand") {
			t.Errorf("got the evidence %q", got.Evidence)
		}
		want := notifier.Suppression{ID: got.ID, Tenant: "default", Address: notifier.Address{Value: "ann@example.com"}, Channel: notifier.ChannelEmail, Type: "digest",
			Cause: notifier.CauseUnsubscribe, Evidence: got.Evidence, By: notifier.ByRecipient, At: got.At, Since: got.At, Origin: notifier.SuppressionOrigin{Delivery: got.Origin.Delivery}}
		if !strings.Contains(got.Evidence, got.Origin.Delivery.String()) {
			t.Errorf("got the origin %s, want the delivery in %q", got.Origin.Delivery, got.Evidence)
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
		w.Stop()

		w = deliverytest.OpenWorld(t, path, withEmailLinks)
		for key, want := range map[string]struct {
			typ, address string
			state        notifier.State
		}{
			"hers":        {"digest", "Ann@Example.com", notifier.StateSuppressed},
			"of bob":      {"digest", "bob@example.com", notifier.StateSent},
			"of the news": {"news", "ann@example.com", notifier.StateSent},
		} {
			if d := w.WaitEnded(w.Accept(emailRequest(want.typ, key, want.address)).ID); d.State != want.state {
				t.Errorf("%s: got %s, want %s", key, d.State, want.state)
			}
		}
	})
}

// Links are unique and cannot be forged without the ledger's secret.
func TestUnsubscribe_Forged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, other := deliverytest.NewWorld(t, withEmailLinks), deliverytest.NewWorld(t, withEmailLinks)
		if got := sendAndReadLink(w, "notes", "plain", "ann@example.com"); got != "" {
			t.Errorf("a type without unsubscribe: got %q, want no link", got)
		}
		end := func(link string) string { return link[strings.LastIndexByte(link, '/')+1:] }
		ann, bob := end(sendAndReadLink(w, "digest", "a", "ann@example.com")), end(sendAndReadLink(w, "digest", "b", "bob@example.com"))
		forged := []string{"", "x", "====", ann[:len(ann)-1], ann + "A", ann[:40] + bob[40:], end(sendAndReadLink(other, "digest", "a", "ann@example.com")),
			channels.UnsubscribeSlot, strings.ToLower(ann), base64.RawURLEncoding.EncodeToString(make([]byte, 100))}
		for i := range ann {
			swapped := []byte(ann)
			swapped[i] ^= 1 // yields another base64 character or an invalid one
			forged = append(forged, string(swapped))
		}
		for _, link := range forged {
			_, err := w.Engine.Unsubscribe(link, "")
			var own *notifier.Error
			if !errors.As(err, &own) || own.Code != notifier.CodeNotFound {
				t.Errorf("%q: got %v, want it not found", link, err)
			}
		}
		if got := listSuppressions(w); len(got) != 0 {
			t.Errorf("got %+v, want none", got)
		}
	})
}

// The email body is rendered once, with a placeholder for each address's link.
func TestUnsubscribe_PlaceholderInBody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, withEmailLinks)
		var content string
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			content = string(c.Delivery.Content)
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		w.WaitEnded(w.Accept(emailRequest("digest", "k", "ann@example.com")).ID)
		if want := publicURL + notifier.UnsubscribePath + channels.UnsubscribeSlot; !strings.Contains(content, want) {
			t.Errorf("got %s, want %s in it", content, want)
		}
		r := emailRequest("digest", "own", "ann@example.com")
		r.Data["unsubscribe_url"] = "https://evil.example"
		if _, err := w.Engine.Accept(t.Context(), r); err == nil {
			t.Error("a request that sets unsubscribe_url was accepted")
		}
	})
}

// New fails if a policy enables unsubscribe links without a public URL or a secret.
func TestNew_LinksRequireURLAndSecret(t *testing.T) {
	t.Parallel()
	policies, templates := deliverytest.LoadPoliciesAndTemplates(t, map[string]string{"digest": digest})
	for name, cfg := range map[string]delivery.Config{
		"no URL":    {LinkSecret: make([]byte, 32)},
		"no secret": {PublicURL: publicURL},
	} {
		cfg.Policies, cfg.Templates = policies, templates
		cfg.Claims = claims.NewMemory()
		if _, err := delivery.New(cfg); err == nil || !strings.Contains(err.Error(), "digest") {
			t.Errorf("%s: got %v, want an error that names the type", name, err)
		}
	}
}
