package e2e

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
)

// codeSteps reads the steps that the engine has, in their order, each with
// the suffixes that it has a fault point for.
func codeSteps(t *testing.T) (steps []string, points map[string]bool) {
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

// Whoever gives the engine a new step says here what a crash there comes to.
func TestCrashMatrix_HasARowForEveryStep(t *testing.T) {
	t.Parallel()
	steps, points := codeSteps(t)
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
		if p := c.point(); c.none == "" && p != "" && !points[p] {
			t.Errorf("%s: the engine has no fault point %s", c, p)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || len(crashMatrix) != len(want) {
		t.Errorf("%d rows, want %d; the difference (-want +got):\n%s", len(crashMatrix), len(want), diff)
	}
}

// crashChannels is where the cells are played. The row is the same for all: one
// of them proves it, and the next row is for the next channel; where it is
// measured, every row is played on each.
var crashChannels = [...]string{"apns", "email", "webhook"}

// channelsOf are those that a row is played on.
func channelsOf(row int) []string {
	if step := crashMatrix[row].step; step == "route" || step == "advance" {
		return []string{"apns"}
	}
	one := row % len(crashChannels)
	return sized(crashChannels[one:one+1], crashChannels[:])
}

func TestCrashMatrix(t *testing.T) {
	t.Parallel()
	bin := buildBinary(t, "faultpoint")
	sim := startProviders(t)
	setCrashFaults(sim)
	rows := make([][]string, len(crashMatrix))
	t.Run("cell", func(t *testing.T) {
		for i := range crashMatrix {
			c := &crashMatrix[i]
			if c.none != "" {
				continue
			}
			channels := channelsOf(i)
			rows[i] = make([]string, len(channels))
			for j, channel := range channels {
				t.Run(fmt.Sprintf("%s/%s/%s/%s", c.order, c.step, strings.ReplaceAll(c.fault, " ", "_"), channel), func(t *testing.T) {
					t.Parallel()
					got := c.play(t, bin, sim, channel, i)
					if rows[i][j] = got.String(); rows[i][j] != c.String() {
						t.Errorf("not what the matrix says:\n got %s\nwant %s", got, c)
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
		// A row that differs by channel is printed as often as it differs.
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
			faults = append(faults, simulate.Fault{Address: addressOf(sim, "apns", i), Kind: simulate.FaultDeadToken})
		}
		if c.fault != replyLost || c.none != "" {
			continue
		}
		for _, channel := range crashChannels {
			m := message{To: to(sim, channel, i)}
			faults = append(faults, simulate.Fault{Channel: channel, Address: m.address(), Times: 1, Kind: simulate.FaultDropReply})
		}
	}
	sim.SetFaults(faults)
}

// play runs the cell to rest and returns what came of it. The cap shows that
// no unit is lost: claim-first has one, and needs it for the attempt that
// takes the dead one's place; send-first counts what may have arrived.
func (c *crashCell) play(t *testing.T, bin string, sim *simulate.Server, channel string, n int) *crashCell {
	capped := 1
	if c.order == notifier.OrderSendFirst {
		capped = 3
	}
	m := message{Key: "victim-1", Type: "note", Recipient: "u_1", To: to(sim, channel, n), Data: map[string]string{"text": "hello"}}
	policy := quickPolicy(c.order, capped)
	switch c.step {
	case "admit":
		m.Entity, m.Version = "order-1", 1
	case "route":
		policy = routePolicy(c.order, "email", 10*time.Minute, time.Minute)
		maps.Copy(m.To, to(sim, "email", n))
	case "advance":
		policy = routePolicy(c.order, "email", 5*time.Second, time.Minute)
		maps.Copy(m.To, to(sim, "email", n))
	}
	dir := installation(t, sim, 0, map[string]string{"note": policy})
	s := newServer(t, bin, dir, "NOTIFIER_FAULT="+c.point(), "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.start()
	id := s.sendThrough(m, c.point() != "")
	notes := s.settled([]string{id})
	// The cells share the providers, and no address is used twice.
	entries := effectsOf(sim, m.addresses())
	s.checkPromise(entries, notes)
	if len(notes[0].Deliveries) != len(m.To) {
		t.Fatalf("%d deliveries, want %d", len(notes[0].Deliveries), len(m.To))
	}
	return c.outcome(entries, notes)
}

// outcome is the row as it was played.
func (c *crashCell) outcome(entries []simulate.Entry, notes []notifier.Notification) *crashCell {
	got := &crashCell{order: notes[0].Order, step: c.step, fault: c.fault, effects: countEffects(entries)}
	for _, d := range notes[0].Deliveries {
		got.possible += d.PossibleEffects
		for _, a := range d.Attempts {
			got.state, got.reason = d.State, d.Reason
			got.timeline = append(got.timeline, strings.TrimSpace(fmt.Sprintf("%d %s %s", a.Fence, a.Outcome, a.Reason)))
		}
	}
	return got
}

// The matrix has to be able to fail: without the permit a claim-first message
// whose sender dies after the call is sent again, and the checks say so.
func TestCrashMatrix_SeesAMissingPermit(t *testing.T) {
	t.Parallel()
	bin := buildBinary(t, "faultpoint", "mutant_no_permit")
	sim := startProviders(t)
	dir := installation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)})
	s := newServer(t, bin, dir, "NOTIFIER_FAULT=call.after", "NOTIFIER_FAULT_KEY=victim", "NOTIFIER_FAULT_ONCE="+filepath.Join(dir, "struck"))
	s.start()
	m := message{Key: "victim-1", Type: "note", Recipient: "u_1", To: to(sim, "apns", 1), Data: map[string]string{"text": "hello"}}
	notes := s.settled([]string{s.sendThrough(m, true)})
	found := checkLog(sim.Effects(), notes)
	for _, rule := range []string{"J2", "J3"} {
		if !slices.ContainsFunc(found, func(b broken) bool { return b.rule == rule }) {
			t.Errorf("a build without the permit passes rule %s; the checks found %v", rule, found)
		}
	}
}
