package dashboard_test

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest/browser"
)

// An agent reads why webhooks fail, and retries those of a repaired endpoint.
func TestBrowser_RepairedEndpoint(t *testing.T) {
	if !testkit.Thorough() {
		t.Skip("waits for the retry cooldown; set NOTIFIER_THOROUGH=1")
	}
	t.Parallel()
	s := startBilling(t)
	untrusted := httptest.NewUnstartedServer(http.NotFoundHandler())
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	t.Cleanup(untrusted.Close)

	waiting := s.send(apiKey, "paid", s.receiver+"/hooks/acme")
	sibling := s.send(apiKey, "refunded", s.receiver+"/hooks/acme")
	want := s.receivedIDs()
	s.send(apiKey, "paid", s.receiver+"/hooks/other")
	s.send(bankKey, "paid", s.receiver+"/hooks/acme")
	failed := s.send(apiKey, "voided", s.receiver+"/hooks/acme")
	unverified := s.send(apiKey, "paid", untrusted.URL+"/hook")
	want = append(want, s.receivedIDs()...)
	cooledDown := time.After(reach.RetryCooldown + time.Second)

	o := &operator{t: t, ctx: browser.Open(t)}
	browse(t, o.ctx, s.url+"/notifications/"+failed.ID.String())
	o.submit("#key", supportKey)
	o.see("webhook-1-error", "The receiver returned 500")
	browse(t, o.ctx, s.url+"/notifications/"+unverified.ID.String())
	o.see("webhook-2-certificate", "The TLS certificate of the receiver could not be verified")
	path := "/notifications/" + waiting.ID.String()
	browse(t, o.ctx, s.url+path)
	o.click(".retry summary")
	o.see("webhook-3-waiting", "This retries all waiting webhooks to this URL.")

	colleague := s.signIn(t)
	repeated := url.Values{"form": {"retry " + waiting.Deliveries[0].ID.String()}, "token": {colleague.get(t, path).token()}}
	s.repaired.Store(true)
	<-cooledDown
	o.submit(".retry [name=why]", "ticket 4711")
	o.waitForText("2 webhooks to this URL are due now.")
	colleague.do(t, http.MethodPost, path, repeated).wantText(t, http.StatusSeeOther)
	o.see("webhook-4-sent", "accepted by the receiver")
	(&tracked{by: s.running, id: sibling.ID.String()}).waitUntil(t, "it has ended", hasEnded)
	to := colleague.do(t, http.MethodPost, path, repeated).Header().Get("Location")
	colleague.get(t, to).wantText(t, http.StatusOK, "No webhooks to this URL are waiting")

	got := s.receivedIDs()
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("received IDs (-want +got):\n%s", diff)
	}
}
