package features

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The discrepancies that the test plants between the ledger and the provider's log. Notification i has the one equal
// to i % plantPeriod, if any. Even-numbered notifications are claim_first.
const (
	plantDuplicate = iota + 50
	plantExcess
	plantUnknownArrived
	plantRetried
	plantUnknownLost
	plantMissing
	plantStuck

	plantPeriod = 1000
)

// plantedLedger serves searches from generated notifications, so that a measurement covers
// only the reconcile command.
type plantedLedger struct {
	size  int
	start time.Time
	url   string
}

func newPlantedLedger(t *testing.T, size int) *plantedLedger {
	l := &plantedLedger{size: size, start: time.Now().Add(-22 * time.Hour)}
	server := httptest.NewServer(l)
	t.Cleanup(server.Close)
	l.url = server.URL
	return l
}

func (l *plantedLedger) notification(i int) notifier.Notification {
	at := l.start.Add(20 * time.Hour / time.Duration(l.size) * time.Duration(i))
	id := notifier.NewID(at, 0, [8]byte{})
	sent := notifier.AttemptView{StartedAt: &at, FinishedAt: &at, Outcome: "sent", ProviderID: fmt.Sprintf("%032x-0", i)}
	lost := notifier.AttemptView{StartedAt: &at, FinishedAt: &at, Outcome: "unknown", Reason: notifier.ReasonReplyLost}
	d := notifier.DeliveryState{ID: notifier.DeliveryID{Notification: id}, State: notifier.StateSent, Attempts: []notifier.AttemptView{sent}}
	switch i % plantPeriod {
	case plantRetried:
		d.Attempts = []notifier.AttemptView{lost, sent}
	case plantUnknownArrived, plantUnknownLost:
		d.State, d.Attempts[0] = notifier.StateUnknown, lost
	case plantStuck:
		d.State, d.Attempts, d.NextAttemptAt = notifier.StatePending, nil, &at
	}
	d.PossibleEffects = len(d.Attempts)
	return notifier.Notification{ID: id, Type: "note", Order: e2e.BothOrders[i%2], AcceptedAt: at, Deliveries: []notifier.DeliveryState{d}}
}

func (l *plantedLedger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	served, _ := strconv.Atoi(r.FormValue("cursor"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	var page struct {
		Notifications []notifier.Notification `json:"notifications"`
		NextCursor    string                  `json:"next_cursor"`
	}
	for ; served < l.size && len(page.Notifications) < limit; served++ {
		page.Notifications = append(page.Notifications, l.notification(l.size-1-served))
	}
	if served < l.size {
		page.NextCursor = strconv.Itoa(served)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(page) // the command reports a truncated response
}

// writeExport writes a shuffled CSV file in which a tenth of the lines are repeated and the
// clock is 5 s ahead or behind. A third of the messages have only the provider's ID.
func (l *plantedLedger) writeExport(t *testing.T) string {
	type row struct{ notification, copy int32 }
	copies := map[int]int{plantDuplicate: 1, plantExcess: 1, plantRetried: 1, plantUnknownLost: -1, plantMissing: -1, plantStuck: -1}
	rows := make([]row, 0, l.size+l.size/9)
	for i := range l.size {
		for c := range 1 + copies[i%plantPeriod] {
			rows = append(rows, row{int32(i), int32(c)})
		}
	}
	for range l.size / 10 {
		rows = append(rows, rows[rand.N(len(rows))])
	}
	rand.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	f, err := os.Create(filepath.Join(t.TempDir(), "export.csv"))
	if err != nil {
		t.Fatal(err)
	}
	w := bufio.NewWriter(f)
	fmt.Fprintln(w, "Date,ID,Ref")
	for _, r := range rows {
		n := l.notification(int(r.notification))
		ref, skew := n.Deliveries[0].ID.String(), time.Duration(r.notification%2*10-5)*time.Second
		if r.notification%3 == 0 && r.copy == 0 && n.Deliveries[0].State == notifier.StateSent {
			ref = ""
		}
		fmt.Fprintf(w, "%s,%032x-%d,%s\n", n.AcceptedAt.Add(skew).Format(time.RFC3339), r.notification, r.copy, ref)
	}
	if err := errors.Join(w.Flush(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// checkReport checks that the report contains exactly the planted discrepancies.
func (l *plantedLedger) checkReport(t *testing.T, report *reconcile.Report, slack time.Duration) {
	kinds := map[int]reconcile.Kind{plantDuplicate: reconcile.KindDuplicate, plantExcess: reconcile.KindExcess, plantMissing: reconcile.KindMissing, plantStuck: reconcile.KindStuck}
	want, got, atEdge := map[string]reconcile.Kind{}, map[string]reconcile.Kind{}, 0
	for base := 0; base < l.size; base += plantPeriod {
		for plant, kind := range kinds {
			if n := l.notification(base + plant); plant == plantMissing && n.AcceptedAt.Before(report.Log.First.Add(slack)) {
				atEdge++
			} else {
				want[n.Deliveries[0].ID.String()] = kind
			}
		}
	}
	for _, v := range report.Violations {
		got[v.ID] = v.Kind
	}
	each := l.size / plantPeriod
	diff := cmp.Diff(want, got) + cmp.Diff(len(want), report.ViolationCount) + cmp.Diff(0, report.Log.Unmatched) +
		cmp.Diff(&reconcile.Comparison{Messages: l.size/2 - each, Duplicates: each, Unknown: 2 * each, UnknownArrived: each}, report.Rows[0].Provider) +
		cmp.Diff(&reconcile.Comparison{Messages: l.size/2 + each, Duplicates: 2 * each, Missing: each - atEdge, Unchecked: atEdge}, report.Rows[1].Provider)
	if diff != "" {
		t.Errorf("%d notifications (-want +got):\n%s", l.size, diff)
	}
}

func TestReconcile_PlantedDifferences(t *testing.T) {
	e2e.RequireFullRun(t)
	e2e.ParallelUnlessMeasured(t)
	const slack = 10 * time.Second
	bin := testkit.Binary(t)
	var perRow []time.Duration
	for _, size := range e2e.ByScale([]int{2000}, []int{100_000, 1_000_000}) {
		l := newPlantedLedger(t, size)
		export := l.writeExport(t)
		began := time.Now()
		report, exit := e2e.RunReconcile(t, bin, l.url, "-provider-log", export, "-columns", "time=Date,provider_id=ID,delivery=Ref", "-slack", slack.String())
		cpu, peakMB := exit.UserTime()+exit.SystemTime(), exit.SysUsage().(*syscall.Rusage).Maxrss*1024/1e6
		t.Logf("%d notifications, %d rows: %.1f s, %.1f s of CPU, at most %d MB", size, report.Log.Records, time.Since(began).Seconds(), cpu.Seconds(), peakMB)
		if l.checkReport(t, report, slack); exit.ExitCode() != 3 {
			t.Errorf("got %s, want exit status 3", exit)
		}
		perRow = append(perRow, cpu/time.Duration(size))
		if e2e.Measured && (peakMB >= 200 || perRow[len(perRow)-1] > perRow[0]*3/2) {
			t.Errorf("got %d MB and CPU times per row of %v, want less than 200 MB and linear time", peakMB, perRow)
		}
	}
}
