package postgres_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/growth"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A statement may examine freeRows, and rowsPerResult more for each row that it changes or returns. One that scans by
// design may examine scanRows, which is a few passes over a table.
const (
	freeRows      = growth.Campaign / 3
	scanRows      = 3 * growth.Campaign
	rowsPerResult = 20
)

// scansByDesign matches the count of the queue, the search for expired keys, and the checks before a day is dropped.
var scansByDesign = regexp.MustCompile(`FROM queue GROUP BY|i\.ctid >=|SELECT \(max\(finished_at|FROM idem WHERE nid`)

// checkPlansWhileAging checks every statement that an aging ledger runs, including those inside functions. It counts rows
// instead of pages, because a join can compare millions of rows in memory.
func checkPlansWhileAging(t *testing.T) {
	server := servertest.NewPostgres(t, "autovacuum=off", "fsync=off", "shared_preload_libraries=auto_explain", "auto_explain.log_min_duration=0",
		"auto_explain.log_analyze=on", "auto_explain.log_timing=off", "auto_explain.log_nested_statements=on", "auto_explain.log_format=json")
	url := createMigratedDatabase(t, server)
	if err := postgres.CaptureEvents(t.Context(), url, true); err != nil {
		t.Fatal(err)
	}
	conn := connectDirectly(t, url)
	exec := func(statement string) {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	clock := ledgertest.NewClock()
	// The planner's estimate for a lookup grows with the number of partitions.
	exec(fmt.Sprintf(`SELECT make_partitions(date '%s' - 1, date '%[1]s' + 30)`, clock.Now().UTC().Format(time.DateOnly)))
	growth.Age(t, openTestLedger(t, url, postgres.WithClock(clock.Now)), clock, func(age string, work func()) {
		exec(`VACUUM queue`)
		exec(`SELECT brin_summarize_new_values(c.oid) FROM pg_class c JOIN pg_am a ON a.oid = c.relam WHERE a.amname = 'brin' AND c.relkind = 'i'`)
		// Like autovacuum, skip the parents of partitions. The empty partitions stand in for quiet days.
		exec(`DO $$ DECLARE t regclass; BEGIN
			FOR t IN SELECT oid FROM pg_class WHERE relkind = 'r' AND relnamespace = current_schema()::regnamespace LOOP
				EXECUTE format('ANALYZE %s', t);
			END LOOP; END $$`)
		before, _ := server.Log() // an error fails the test
		work()
		after, _ := server.Log()
		for statement, fault := range findCostlyPlans(t, after[len(before):]) {
			t.Errorf("after %s, a statement %s:\n%s", age, fault, statement)
		}
	})
}

// findCostlyPlans returns the fault of each statement in auto_explain's output that did more work than its result needed.
func findCostlyPlans(t *testing.T, log string) map[string]string {
	entries := strings.Split(log, " ms  plan:\n")[1:]
	if len(entries) == 0 {
		t.Fatal("the server logged no plans")
	}
	faults := map[string]string{}
	for _, entry := range entries {
		var logged struct {
			Text string `json:"Query Text"`
			Plan loggedPlan
		}
		if err := json.NewDecoder(strings.NewReader(entry)).Decode(&logged); err != nil {
			t.Fatalf("decode a plan: %v", err)
		}
		cost := planCost{results: logged.Plan.produced()}
		cost.add(&logged.Plan)
		allowed := freeRows + rowsPerResult*cost.results
		if scansByDesign.MatchString(logged.Text) {
			allowed += scanRows
		}
		switch {
		case cost.examined > allowed:
			faults[logged.Text] = fmt.Sprintf("examined %.0f rows for %.0f", cost.examined, cost.results)
		case cost.queueScans >= 1000: // cheap while the queue is empty, but a connection keeps the plan when it fills
			faults[logged.Text] = fmt.Sprintf("scanned a queue %.0f times", cost.queueScans)
		}
	}
	return faults
}

// loggedPlan is a node of an executed plan. Its row counts are averages per loop.
type loggedPlan struct {
	Type         string  `json:"Node Type"`
	Table        string  `json:"Relation Name"`
	Relationship string  `json:"Parent Relationship"`
	Rows         float64 `json:"Actual Rows"`
	Loops        float64 `json:"Actual Loops"`
	Filtered     float64 `json:"Rows Removed by Filter"`
	JoinFiltered float64 `json:"Rows Removed by Join Filter"`
	Rechecked    float64 `json:"Rows Removed by Index Recheck"`
	Plans        []loggedPlan
}

func (p *loggedPlan) produced() float64 { return p.Rows * p.Loops }

// planCost counts the rows that a statement examined and that it changed or returned, and its full scans of a queue.
type planCost struct{ examined, results, queueScans float64 }

func (c *planCost) add(p *loggedPlan) {
	c.examined += p.Loops * (p.Filtered + p.JoinFiltered + p.Rechecked)
	if p.Table != "" && strings.HasSuffix(p.Type, "Scan") {
		c.examined += p.produced()
	}
	if p.Type == "Seq Scan" && (p.Table == "queue" || p.Table == "later") {
		c.queueScans += p.Loops
	}
	for i := range p.Plans {
		child := &p.Plans[i]
		if p.Type == "ModifyTable" && child.Relationship == "Outer" {
			c.results = max(c.results, child.produced())
		}
		c.add(child)
	}
}
