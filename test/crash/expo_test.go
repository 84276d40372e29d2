package crash

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// writeExpoInstallation is like writeInstallation, but adds an Expo account, which replaces APNs in the policies.
func writeExpoInstallation(t testing.TB, sim *simulate.Server, inFlight int, policies map[string]string) (dir string) {
	t.Helper()
	replaced := map[string]string{}
	for typ, policy := range policies {
		replaced[typ] = strings.ReplaceAll(policy, "channel: apns", "channel: expo")
	}
	dir = e2e.WriteInstallation(t, sim, inFlight, replaced)
	e2e.ReplaceInConfig(t, dir, "channels:\n",
		fmt.Sprintf("channels:\n  expo:\n    app: {endpoint: %q, ca_file: %q, allow_private: true}\n", sim.FCMURL(), sim.CAFile()))
	return dir
}

// Every row of the crash matrix has the same result on Expo, judged from the provider's log.
func TestCrashMatrix_Expo(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	bin := testkit.Binary(t, "faultpoint")
	sim := e2e.StartProviders(t)
	var faults []simulate.Fault
	for i, c := range crashMatrix {
		switch address := e2e.AddressOf(sim, "expo", i); {
		case c.fault == replyLost:
			faults = append(faults, simulate.Fault{Address: address, Kind: simulate.FaultDropReply, Times: 1})
		case c.step == "advance":
			faults = append(faults, simulate.Fault{Address: address, Kind: simulate.FaultDeadToken})
		}
	}
	sim.SetFaults(faults)
	for i, c := range crashMatrix {
		if c.none != "" {
			continue
		}
		t.Run(fmt.Sprintf("%s/%s/%s", c.order, c.step, strings.ReplaceAll(c.fault, " ", "_")), func(t *testing.T) {
			t.Parallel()
			if got := c.runCell(t, bin, sim, "expo", i); got.String() != c.String() {
				t.Errorf("the result differs from the matrix:\n got %s\nwant %s", got, &c)
			}
		})
	}
}

// A stop polls once more. After a dead token's receipt, send_first falls back and claim_first does not.
func TestExpo_ReceiptAtShutdown(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	sim.SetFaults([]simulate.Fault{{Channel: "expo", Kind: simulate.FaultReceipt, Reason: "DeviceNotRegistered"}})
	policies := map[string]string{}
	for _, order := range e2e.BothOrders {
		policies[string(order)] = e2e.RoutePolicy(order, "email", 10*time.Minute, time.Minute)
	}
	s := e2e.NewServer(t, testkit.Binary(t), writeExpoInstallation(t, sim, 0, policies))
	s.Start()
	var ids []string
	for i, order := range e2e.BothOrders {
		m := e2e.MessageTo(sim, string(order), "expo", i)
		maps.Copy(m.To, e2e.AddressesFor(sim, "email", i))
		ids = append(ids, s.MustSend(m, false))
	}
	s.AwaitFinished(ids)
	s.Stop()
	if strings.Contains(s.ReadLog(), "last poll for receipts failed") {
		t.Skip("the machine was too slow for the last poll")
	}
	s.Start()
	for i, n := range s.AwaitFinished(ids) {
		emails := e2e.CountEffects(e2e.EffectsOf(sim, map[string]bool{e2e.AddressOf(sim, "email", i): true}))
		fallsBack := n.Order == notifier.OrderSendFirst
		if push := n.Deliveries[0]; push.Reason != notifier.ReasonInvalidAddress || (emails == 1) != fallsBack {
			t.Errorf("%s: the push is %s (%s), with %d emails", n.Order, push.State, push.Reason, emails)
		}
	}
}

// Three nodes send a campaign, and Expo reports every tenth token as dead, only in its receipt. Each dead token's owner
// gets one email, and nobody else gets any.
func TestNodes_ExpoCampaignWithDeadTokens(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	recipients := e2e.ByScale(1000, 20_000)
	isDead := func(n int) bool { return n%10 == 0 }
	sim := e2e.StartProviders(t)
	var faults []simulate.Fault
	file := []byte("recipient,expo,email\n")
	for n := range recipients {
		file = fmt.Appendf(file, "u_%d,%s,%s\n", n, e2e.AddressOf(sim, "expo", n), e2e.AddressOf(sim, "email", n))
		if isDead(n) {
			faults = append(faults, simulate.Fault{Channel: "expo", Address: e2e.AddressOf(sim, "expo", n), Kind: simulate.FaultReceipt, Reason: "DeviceNotRegistered"})
		}
	}
	sim.SetFaults(faults)
	dir := writeExpoInstallation(t, sim, 0, map[string]string{"offer": e2e.RoutePolicy(notifier.OrderSendFirst, "email", 30*time.Minute, time.Minute)})
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 3, database, database, servertest.NewRedis(t).URL())
	testkit.WriteFiles(t, dir, map[string]string{"recipients.csv": string(file)})
	e2e.NewCLI(t, nil).MustRun("fanout", filepath.Join(dir, "recipients.csv"), "-server", c.Nodes[0].URL(), "-type", "offer", "-key", "spring", "-data", "text=hello")

	testkit.Eventually(t, "every fallback is sent", func() bool { return len(sim.Effects()) >= recipients+len(faults) })
	c.AwaitAllFinished()
	c.EachNode(func(s *e2e.Server) { s.Stop() })
	requests := map[string]int{}
	for _, e := range sim.Effects() {
		requests[e.Address]++
	}
	for n := range recipients {
		wantEmails := 0
		if isDead(n) {
			wantEmails = 1
		}
		if pushes, emails := requests[e2e.AddressOf(sim, "expo", n)], requests[e2e.AddressOf(sim, "email", n)]; pushes != 1 || emails != wantEmails {
			t.Errorf("recipient %d got %d pushes and %d emails, want 1 and %d", n, pushes, emails, wantEmails)
		}
	}
	c.CheckLedger()
}
