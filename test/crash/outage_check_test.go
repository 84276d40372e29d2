package crash

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// outagesTable holds the latest results of "make outages".
const outagesTable = "testdata/outages.txt"

const outagesHead = "outage                 of each order  lasted  drained  requests  unknown  at most  dead  rejected  expired  most in 1 s  FCM p99 elsewhere, here   CPU elsewhere, here  load\n"

// saveOutageRow logs an outage's results. A measured run also replaces its row in outagesTable.
func saveOutageRow(t *testing.T, line string) {
	t.Helper()
	t.Logf("\n%s%s", outagesHead, line)
	if !e2e.Measured {
		return
	}
	old, err := os.ReadFile(filepath.FromSlash(outagesTable))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	lines := append([]string{line}, strings.SplitAfter(string(old), "\n")...)
	table := outagesHead
	for _, o := range outages {
		if i := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, fmt.Sprintf("%-21s ", o.name)) }); i >= 0 {
			table += lines[i]
		}
	}
	if err := os.WriteFile(filepath.FromSlash(outagesTable), []byte(table), 0o644); err != nil {
		t.Fatal(err)
	}
}

// checkResults checks all deliveries against the documented limits, and returns the outage's row of the
// results table.
func (w *outageWorld) checkResults(name string, began, ended time.Time) string {
	t := w.T
	t.Helper()
	all, typeOf := w.readAll()
	states := map[string]map[notifier.State]int{}
	for i := range all {
		d, typ := &all[i].Deliveries[0], typeOf[all[i].ID.String()]
		if states[typ] == nil {
			states[typ] = map[notifier.State]int{}
		}
		states[typ][d.State]++
		for _, a := range d.Attempts {
			if a.StartedAt.After(all[i].ExpiresAt) {
				t.Errorf("%s: an attempt began %v after its expiry", d.ID, a.StartedAt.Sub(all[i].ExpiresAt))
			}
		}
	}
	entries := slices.DeleteFunc(w.sim.Effects(), func(e simulate.Entry) bool { return w.over[e2e.NotificationIDOf(t, e)] })
	for _, b := range e2e.CheckLog(entries, all) {
		t.Errorf("%s", b)
	}
	w.CheckLedger()

	// On each node, these attempts can end as unknown: the requests in flight, the failures that open the circuit
	// breaker, and one probe per interval plus one at each end of the outage.
	bound := outageNodes * (w.inFlight + outageAfter + int(ended.Sub(began)/w.probe) + 2)
	unknown := states["claim"][notifier.StateUnknown]
	if unknown > bound {
		t.Errorf("%d claim-first deliveries are unknown, want at most %d", unknown, bound)
	}
	dead, rejected, expired := 0, 0, states["soon"][notifier.StateExpired]
	for typ, of := range states {
		dead, rejected = dead+of[notifier.StateDead], rejected+of[notifier.StateRejected]
		if got := of[notifier.StateSent]; typ != "soon" && typ != "claim" && got != len(w.ids[typ]) {
			t.Errorf("%s: %v, want all %d sent", typ, of, len(w.ids[typ]))
		}
	}
	if dead+rejected > 0 {
		t.Errorf("%d dead, %d rejected, want none", dead, rejected)
	}
	if got := states["claim"][notifier.StateSent]; got != len(w.ids["claim"])-unknown {
		t.Errorf("claim: %v, want all sent that are not unknown", states["claim"])
	}
	if !e2e.Measured {
		return ""
	}
	most, last := w.checkRecovery(entries, ended, typeOf)
	return fmt.Sprintf("%-21s %14d %6.0fs %7.0fs %9d %8d %8d %5d %9d %8d %12d", name, w.orders, ended.Sub(began).Seconds(), last.Sub(ended).Seconds(),
		len(entries)-len(w.ids["other"]), unknown, bound, dead, rejected, expired, most)
}

// checkRecovery checks that the backlog was sent in priority order and within the rate limit after the
// outage. It returns the peak requests per second and the time of the last request.
func (w *outageWorld) checkRecovery(entries []simulate.Entry, from time.Time, typeOf map[string]string) (most int, last time.Time) {
	type arrival struct {
		at  time.Time
		id  string
		typ string
	}
	var flood []arrival
	for _, e := range entries {
		if e.Channel == "apns" && e.Time.After(from) {
			flood = append(flood, arrival{e.Time, e.Delivery, typeOf[e2e.NotificationIDOf(w.T, e)]})
		}
	}
	slices.SortFunc(flood, func(a, b arrival) int { return a.at.Compare(b.at) })
	// A stalled machine can bunch requests within one second, so check the rate over several.
	const long = 3
	mostIn := func(d time.Duration) (most int) {
		end := 0
		for i := range flood {
			for ; end < len(flood) && flood[end].at.Sub(flood[i].at) < d; end++ {
			}
			most = max(most, end-i)
		}
		return most
	}
	most = mostIn(time.Second)
	if got := mostIn(long * time.Second); got > long*w.perSecond+w.perSecond/2 {
		w.T.Errorf("%d calls within %d s, want at most %d a second", got, long, w.perSecond)
	}
	// Find the positions of each type's deliveries among the requests. Use a delivery's last request, because
	// a recovering network also delivers earlier ones.
	place, seen := map[string][]int{}, map[string]bool{}
	for i, a := range slices.Backward(flood) {
		if !seen[a.id] {
			place[a.typ] = append(place[a.typ], i)
		}
		seen[a.id] = true
	}
	for _, list := range place {
		slices.Reverse(list)
	}
	high, normal, bulk := place["high"], slices.Concat(place["send"], place["claim"]), place["bulk"]
	if len(high) == 0 || len(normal) == 0 || len(bulk) == 0 {
		w.T.Errorf("got %d calls of high, %d of normal, %d of bulk after the outage", len(high), len(normal), len(bulk))
		return most, last
	}
	last = flood[len(flood)-1].at
	slices.Sort(normal)
	highs, normals, bulks := high[len(high)/2], normal[len(normal)/2], bulk[len(bulk)/2]
	w.T.Logf("half of high after %d calls, of normal after %d, of bulk after %d", highs, normals, bulks)
	// High priority goes first, except for deliveries that are backing off after a circuit breaker's probe. Bulk
	// priority is sent alongside normal, but gets only an eighth of the turns or one concurrent request.
	if highs > normals {
		w.T.Error("half of normal was sent before half of high")
	}
	between := func(list []int) int {
		from, _ := slices.BinarySearch(list, high[len(high)*9/10])
		to, _ := slices.BinarySearch(list, bulks)
		return to - from
	}
	if n, b := between(normal), between(bulk); b < 0 || n < 2*b {
		w.T.Errorf("from the end of high to half of bulk, %d of bulk were sent and %d of normal, want twice as many or more", b, n)
	}
	return most, last
}
