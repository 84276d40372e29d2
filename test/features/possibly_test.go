package features

import (
	"encoding/csv"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// The mail server loses its response to one of Ann's two addresses, and to Bob. Each interface lists them, but not Cy.
func TestPossibly(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"invoice": e2e.QuickPolicy(notifier.OrderSendFirst, 0), "digest": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	e2e.ListenForGRPC(t, dir)
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	sim.SetFaults([]simulate.Fault{
		{Channel: "email", Kind: simulate.FaultDropReply, Address: "ann.work@example.com", Times: 1},
		{Channel: "email", Kind: simulate.FaultDropReply, Address: "bob@example.com", Times: 1},
	})
	send := func(typ, recipient string, addresses ...string) notifier.Notification {
		m := e2e.Message{Key: recipient, Type: typ, Recipient: recipient, To: map[string][]map[string]string{}, Data: map[string]string{"text": "hello"}}
		for _, address := range addresses {
			m.To["email"] = append(m.To["email"], map[string]string{"address": address})
		}
		return s.AwaitFinished([]string{s.MustSend(m, false)})[0]
	}
	ann := send("invoice", "u_ann", "ann.home@example.com", "ann.work@example.com")
	send("digest", "u_bob", "bob@example.com")
	send("invoice", "u_cy", "cy@example.com")
	if n := e2e.CountEffects(sim.Effects()); n != 5 {
		t.Fatalf("%d emails arrived, want 5", n)
	}
	if got := fmt.Sprint(ann.Deliveries[0].Possibly, ann.Deliveries[1].Possibly); got != "[] [duplicated]" {
		t.Errorf("Ann's deliveries are marked %s, want only the second as duplicated", got)
	}
	s.Stop() // flushes the overview's counts
	s.Start()

	t.Run("HTTP", func(t *testing.T) { testPossiblyOverHTTP(t, s, &ann) })
	t.Run("gRPC", func(t *testing.T) {
		got, err := s.GRPCClient().List(t.Context(), &notifierv1.ListRequest{Possibly: "lost"})
		if err != nil || len(got.Notifications) != 1 || !slices.Equal(got.Notifications[0].Deliveries[0].Possibly, []string{"lost"}) {
			t.Errorf("got %v, %v; want Bob's digest", got, err)
		}
	})
	t.Run("command", func(t *testing.T) {
		c := e2e.NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL()})
		marks := regexp.MustCompile(`\[.*\]`).FindAllString(c.MustRun("list"), -1)
		if want := []string{"[possibly lost]", "[possibly duplicated]"}; !slices.Equal(marks, want) {
			t.Errorf("got the marks %q, want %q", marks, want)
		}
		if status := c.MustRun("status", ann.ID.String()); strings.Count(status, "possibly duplicated") != 1 {
			t.Errorf("got the status\n%s\nwant one possible duplicate", status)
		}
		rows, err := csv.NewReader(strings.NewReader(c.MustRun("list", "-possibly", "duplicated", "-csv"))).ReadAll()
		if err != nil || len(rows) != 2 || rows[1][0] != ann.Deliveries[1].ID.String() || rows[1][11] != "duplicated" {
			t.Errorf("got %q, %v; want only Ann's second delivery", rows, err)
		}
	})
	t.Run("overview", func(t *testing.T) { testPossiblyFromOverview(t, s) })
}

func testPossiblyOverHTTP(t *testing.T, s *e2e.Server, ann *notifier.Notification) {
	// The default range then starts after Ann's invoice was accepted, but before it ended, as for a reminder.
	weekAfterRetry, err := ann.Deliveries[1].Attempts[0].FinishedAt.UTC().AddDate(0, 0, 7).MarshalText()
	e2e.RequireNoError(t, err)
	for query, want := range map[string]string{
		"duplicated":                "[u_ann]",
		"lost":                      "[u_bob]",
		"lost&type=invoice":         "[]",
		"lost&state=sent":           "[]",
		"duplicated&recipient=u_cy": "[]",
		"duplicated&address=ann.work@example.com":                     "[u_ann]",
		"duplicated&address=ann.home@example.com":                     "[]",
		"duplicated&until=" + url.QueryEscape(string(weekAfterRetry)): "[u_ann]",
	} {
		var page struct{ Notifications []notifier.Notification }
		res, err := s.RequestJSON(http.MethodGet, "/v1/notifications?possibly="+query, "", &page)
		e2e.RequireNoError(t, err)
		var got []string
		for _, n := range page.Notifications {
			got = append(got, n.Recipient)
		}
		if res.StatusCode != http.StatusOK || page.Notifications == nil || fmt.Sprint(got) != want {
			t.Errorf("%s: got %s and %v, want %s", query, res.Status, got, want)
		}
	}
	for _, c := range []struct{ method, path, body string }{
		{http.MethodGet, "/v1/notifications?possibly=twice", ""},
		{http.MethodPost, "/v1/redrives", `{"filter": {"state": "unknown", "possibly": "lost"}}`},
	} {
		var problem struct{ Field string }
		res, err := s.RequestJSON(c.method, c.path, c.body, &problem)
		e2e.RequireNoError(t, err)
		if res.StatusCode/100 != 4 || !strings.HasSuffix(problem.Field, "possibly") {
			t.Errorf("%s: got %s, %+v; want an error in possibly", c.path, res.Status, problem)
		}
	}
}

// testPossiblyFromOverview follows the links of both tiles, of each type's row and of the totals.
func testPossiblyFromOverview(t *testing.T, s *e2e.Server) {
	res, err := testkit.Client.Get(s.URL())
	e2e.RequireNoError(t, err)
	defer res.Body.Close()
	overview, err := io.ReadAll(res.Body)
	e2e.RequireNoError(t, err)
	for figure, want := range map[string]string{"Possible duplicates": "[u_ann]", "Possibly lost": "[u_bob]"} {
		links := regexp.MustCompile(figure+`.*href="\.([^"]+)">1<`).FindAllSubmatch(overview, -1)
		if len(links) != 3 {
			t.Errorf("%s has %d links, want 3", figure, len(links))
		}
		for _, link := range links {
			list := pageText(t, s.URL()+html.UnescapeString(string(link[1])))
			if got := slices.Compact(regexp.MustCompile(`\bu_\w+`).FindAllString(list, -1)); fmt.Sprint(got) != want {
				t.Errorf("%s lists %v, want %s", link[1], got, want)
			}
		}
	}
}
