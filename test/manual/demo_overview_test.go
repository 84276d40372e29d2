package manual

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/policy"
)

// The demo's overview shows the unknown outcomes, but no red alert.
func TestDemo_ShowsNoOutage(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	defaultPort.Lock()
	defer defaultPort.Unlock()
	r := startDemo(t, bin, testkit.Size([]string{"-scene", "crash"}, nil)...)
	r.awaitOutput("the lab: ")
	out, _ := r.readOutput()
	serverURL := demoURL.FindStringSubmatch(out)[1]
	overviewURL := serverURL + "/?range=15m"
	if !strings.Contains(out, overviewURL) {
		t.Errorf("the output has no link to %s:\n%s", overviewURL, out)
	}
	r.checkTraffic(serverURL)

	redAlert := regexp.MustCompile(`class="alert[^"]* bad\b.*`)
	for range testkit.Size(1, 180) {
		time.Sleep(time.Second) // the interval at which the server stores its counts
		if alert := redAlert.Find(r.fetch(overviewURL)); alert != nil {
			t.Fatalf("the overview has a red alert: %s", alert)
		}
	}
	unknownAlert := regexp.MustCompile(`class="alert[^"]* doubt\b.*price_drop.*unknown`)
	testkit.Eventually(t, "the overview shows the unknown outcomes", func() bool { return unknownAlert.Match(r.fetch(overviewURL)) })

	var feed notifier.EventPage
	if err := json.Unmarshal(r.fetch(serverURL+"/v1/events?limit=1000"), &feed); err != nil {
		t.Fatal(err)
	}
	checkNoTypeCanFail(t, feed.Events)
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	r.awaitExit(0)
}

func (r *demoRun) fetch(url string) []byte {
	r.t.Helper()
	resp, err := testkit.Client.Get(url)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		r.t.Fatalf("GET %s: %s, %v", url, resp.Status, err)
	}
	return body
}

// checkNoTypeCanFail replays the outcomes with the worst timing. Successes offset later failures only within a minute, so
// each outcome gets a minute of its own. Every outcome other than a success or an unused fallback counts as a failure.
func checkNoTypeCanFail(t *testing.T, events []notifier.Event) {
	t.Helper()
	policies, _ := policy.Load(os.DirFS("../../examples"), "policies")
	now := time.Now().Truncate(time.Minute)
	var counts storedCounts
	for _, e := range events {
		if policies.Policy(e.Type) == nil {
			t.Fatalf("%s has no example policy", e.Type)
		}
		if e.State == notifier.StateDelivered || e.Reason == notifier.ReasonGaveUp {
			continue
		}
		now = now.Add(time.Minute)
		count := ledger.Tally{From: now, Type: e.Type, Channel: e.Channel, Metric: tally.Failed, Reason: e.Reason, Count: 1}
		if e.State == notifier.StateSent {
			count.Metric = tally.OK
		}
		counts = append(counts, count)
		if found, err := new(failing.Finder).Find(t.Context(), counts, tally.AllTenants, policies, now); err != nil || len(found) > 0 {
			t.Fatalf("after %s: got the failing types %+v, %v; want none", e.Key, found, err)
		}
	}
}

// storedCounts implements failing.Tallier.
type storedCounts []ledger.Tally

func (c storedCounts) Tallies(_ context.Context, _ tally.Series, since time.Time, _ time.Duration) ([]ledger.Tally, error) {
	return slices.DeleteFunc(slices.Clone(c), func(t ledger.Tally) bool { return t.From.Before(since) }), nil
}
