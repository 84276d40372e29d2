package crash

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// parseEngineSteps parses delivery/step.go and returns the engine's steps in order, and the set of their fault
// points.
func parseEngineSteps(t *testing.T) (steps []string, points map[string]bool) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", "delivery", "step.go"), nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	points = map[string]bool{}
	ast.Inspect(f, func(n ast.Node) bool {
		lit, ok := n.(*ast.BasicLit)
		if !ok || lit.Kind != token.STRING {
			return true
		}
		point, err := strconv.Unquote(lit.Value)
		step, _, dotted := strings.Cut(point, ".")
		if err != nil || !dotted {
			t.Fatalf("step %s is not of the form step.before", lit.Value)
		}
		if points[point] = true; !slices.Contains(steps, step) {
			steps = append(steps, step)
		}
		return true
	})
	return steps, points
}

// A new step in the engine needs rows in the crash matrix.
func TestCrashMatrix_HasARowForEveryStep(t *testing.T) {
	t.Parallel()
	steps, points := parseEngineSteps(t)
	if len(steps) < 8 {
		t.Fatalf("the engine has the steps %v; there are at least eight", steps)
	}
	for _, step := range steps {
		if !slices.Contains(chaosSteps[:], step) && !slices.Contains(optionalSteps[:], step) {
			t.Errorf("step %s is in neither chaosSteps nor optionalSteps", step)
		}
	}
	want := map[string]bool{}
	for _, order := range []notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst} {
		for _, step := range steps {
			for _, fault := range crashFaults {
				want[fmt.Sprintf("%s %s %s", order, step, fault)] = true
			}
		}
	}
	got := map[string]bool{}
	for i := range crashMatrix {
		c := &crashMatrix[i]
		got[fmt.Sprintf("%s %s %s", c.order, c.step, c.fault)] = true
		if p := c.faultPoint(); c.none == "" && p != "" && !points[p] {
			t.Errorf("%s: the engine has no fault point %s", c, p)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || len(crashMatrix) != len(want) {
		t.Errorf("%d rows, want %d; the difference (-want +got):\n%s", len(crashMatrix), len(want), diff)
	}
}

// crashChannels lists the channels on which the rows run. Results do not depend on the channel, so rows
// rotate through them. With the measure tag, every row runs on all of them.
var crashChannels = [...]string{"apns", "email", "webhook"}

func channelsForCrashRow(row int) []string {
	if step := crashMatrix[row].step; step == "route" || step == "advance" {
		return []string{"apns"}
	}
	one := row % len(crashChannels)
	return e2e.ByScale(crashChannels[one:one+1], crashChannels[:])
}

// runsCrashRow reports whether the ith row of a crash matrix runs. A sample of every fifth row rotates through
// the faults and channels.
func runsCrashRow(i int) bool { return e2e.RunsEveryCell() || i%5 == 4 }

func TestCrashMatrix(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	setCrashFaults(sim)
	rows := make([][]string, len(crashMatrix))
	t.Run("cell", func(t *testing.T) {
		for i := range crashMatrix {
			c := &crashMatrix[i]
			if c.none != "" {
				continue
			}
			channels := channelsForCrashRow(i)
			rows[i] = make([]string, len(channels))
			if !runsCrashRow(i) {
				continue
			}
			for j, channel := range channels {
				t.Run(fmt.Sprintf("%s/%s/%s/%s", c.order, c.step, strings.ReplaceAll(c.fault, " ", "_"), channel), func(t *testing.T) {
					t.Parallel()
					got := c.runCell(t, bin, sim, channel, i)
					if rows[i][j] = got.String(); rows[i][j] != c.String() {
						t.Errorf("the result differs from the matrix:\n got %s\nwant %s", got, c)
					}
				})
			}
		}
	})
	table := new(strings.Builder)
	fmt.Fprintln(table, "order step fault → effects, state; possible effects; attempts")
	for i := range crashMatrix {
		if crashMatrix[i].none != "" {
			fmt.Fprintln(table, crashMatrix[i].String())
			continue
		}
		// A row whose result differs between channels is printed once per result.
		for _, row := range slices.Compact(slices.Sorted(slices.Values(rows[i]))) {
			fmt.Fprintln(table, row)
		}
	}
	compareTable(t, crashTable, table.String())
}

// setCrashFaults injects the lost responses and invalid tokens that the rows need.
func setCrashFaults(sim *simulate.Server) {
	var faults []simulate.Fault
	for i := range crashMatrix {
		c := &crashMatrix[i]
		if c.step == "advance" && c.fault != replyLost {
			faults = append(faults, simulate.Fault{Address: e2e.AddressOf(sim, "apns", i), Kind: simulate.FaultDeadToken})
		}
		if c.fault != replyLost || c.none != "" {
			continue
		}
		for _, channel := range crashChannels {
			m := e2e.Message{To: e2e.AddressesFor(sim, channel, i)}
			faults = append(faults, simulate.Fault{Channel: channel, Address: m.Address(), Times: 1, Kind: simulate.FaultDropReply})
		}
	}
	sim.SetFaults(faults)
}

// runCell injects the cell's fault and returns the observed result. See chaosPolicy for how the frequency cap detects
// miscounted sends.
func (c *crashCell) runCell(t *testing.T, bin string, sim *simulate.Server, channel string, n int) *crashCell {
	capped := 1
	if c.order == notifier.OrderSendFirst {
		capped = 3
	}
	m := e2e.Message{Key: "victim-1", Type: "note", Recipient: "u_1", To: e2e.AddressesFor(sim, channel, n), Data: map[string]string{"text": "hello"}}
	policy := e2e.QuickPolicy(c.order, capped)
	switch c.step {
	case "admit":
		m.Entity, m.Version = "order-1", 1
	case "route":
		policy = e2e.RoutePolicy(c.order, "email", 10*time.Minute, time.Minute)
		maps.Copy(m.To, e2e.AddressesFor(sim, "email", n))
	case "advance":
		policy = e2e.RoutePolicy(c.order, "email", 5*time.Second, time.Minute)
		maps.Copy(m.To, e2e.AddressesFor(sim, "email", n))
	}
	write := e2e.WriteInstallation
	if channel == "expo" {
		write = writeExpoInstallation
	}
	dir := write(t, sim, 0, map[string]string{"note": policy})
	s := e2e.NewServer(t, bin, dir, "NOTIFIER_FAULT="+c.faultPoint(), "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.Start()
	id := s.MustSend(m, c.faultPoint() != "")
	notes := s.AwaitFinished([]string{id})
	// Cells share the providers, so each has its own addresses.
	entries := e2e.EffectsOf(sim, m.Addresses())
	s.KillAndCheckInvariants(entries, notes)
	if len(notes[0].Deliveries) != len(m.To) {
		t.Fatalf("%d deliveries, want %d", len(notes[0].Deliveries), len(m.To))
	}
	return c.observedRow(entries, notes)
}

func (c *crashCell) observedRow(entries []simulate.Entry, notes []notifier.Notification) *crashCell {
	got := &crashCell{order: notes[0].Order, step: c.step, fault: c.fault, effects: e2e.CountEffects(entries)}
	for _, d := range notes[0].Deliveries {
		got.possible += d.PossibleEffects
		for i, a := range d.Attempts {
			got.state, got.reason = d.State, d.Reason
			got.timeline = append(got.timeline, strings.TrimSpace(fmt.Sprintf("%d %s %s", fenceWithoutLeases(d.Attempts, i), a.Outcome, a.Reason)))
		}
	}
	return got
}

// fenceWithoutLeases returns the fence that the ith attempt would have had if it had not been held. The attempt after two
// unknown outcomes is the last that the rows' cap allows, so a restarted node holds it until the node has run for
// retry.max. Each check of the hold uses a fence, and their number depends on how fast the node starts.
func fenceWithoutLeases(attempts []notifier.AttemptView, i int) int64 {
	unknown := notifier.OutcomeUnknown.String()
	if i == 2 && attempts[0].Outcome == unknown && attempts[1].Outcome == unknown {
		return min(attempts[i].Fence, attempts[1].Fence+1)
	}
	return attempts[i].Fence
}

// The crash matrix must be able to fail. In a build without permits, a claim_first message is sent again after a
// crash, and e2e.CheckLog must detect the duplicate.
func TestCrashMatrix_SeesAMissingPermit(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint", "mutant_no_permit")
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	s := e2e.NewServer(t, bin, dir, "NOTIFIER_FAULT=call.after", "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.Start()
	m := e2e.Message{Key: "victim-1", Type: "note", Recipient: "u_1", To: e2e.AddressesFor(sim, "apns", 1), Data: map[string]string{"text": "hello"}}
	notes := s.AwaitFinished([]string{s.MustSend(m, true)})
	found := e2e.CheckLog(sim.Effects(), notes)
	for _, rule := range []string{"J2", "J3"} {
		if !slices.ContainsFunc(found, func(b e2e.Violation) bool { return b.Rule == rule }) {
			t.Errorf("a build without the permit passes rule %s; the checks found %v", rule, found)
		}
	}
}
