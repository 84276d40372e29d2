// Package e2e tests the notifier binary, its manual and its deployment files against
// real stores and simulated providers.
//
// # Fixtures
//
// The files named *_harness_test.go contain the shared fixtures. writeInstallation writes a
// configuration for the simulated providers, a server is one "notifier serve" process, and a
// cluster is several servers that share Postgres and Redis. checkLog verifies the delivery
// guarantees by comparing the providers' log with the ledger, and promise_test.go tests it.
//
// # Families of tests
//
// A file's prefix names its family. "make test" runs every test that has no build tag, but only
// samples or skips the large ones, which "make thorough" runs. The targets in test/measure.mk set
// the build tag measure, which selects the full scale and enforces the latency limits.
//
//   - crash: a node is killed, or a response is lost, at each step of a delivery. Each crashCell
//     runs on a server built with the tag faultpoint. "make thorough" runs the whole matrix.
//   - chaos: each kind of fault strikes at each step on several nodes. The fixture is an arena, a
//     cluster whose stores are behind faulty proxies. "make thorough" and "make chaos" run the
//     whole matrix.
//   - storm, stalls, durable: nodes are killed or suspended under load, or killed right after
//     they respond. They use a server or a cluster. "make chaos" runs them at full scale.
//   - power_cut: an in-process node restarts on the SQLite files that a simulated power cut leaves.
//     The fixture is a powerTrace. "make test" samples the cuts, and "make thorough" tries more.
//   - nodes: nodes cooperate through restarts, restores and store outages, on a cluster.
//     "make chaos" runs most of them at full scale.
//   - outage: a backlog builds up during a provider outage and drains, without delaying a healthy
//     account. The fixture is an outageWorld, and the target is "make outages".
//   - prove: the guarantees hold under random faults and operator actions. The fixture is a proof,
//     and the target is "make prove".
//   - drill: each failure fires only its own alerts, and the runbook resolves them. The fixture is
//     a drill, three nodes and a real Prometheus. Only "make drill" runs it.
//   - day: an installation with a long history stays correct, private, quiet and fast on an
//     ordinary day. The fixture is a day, and the target is "make day".
//   - upgrade: nodes of the previous release are replaced under load, and rolled back. The fixture
//     is an upgrade, a cluster with both binaries. Only "make upgrade" runs it.
//   - statusz: /statusz fails while messages do not arrive, and recovers afterwards, with servers
//     on both ledgers. Only "make thorough" runs it.
//   - docs: the manual's commands work in a terminal, and its reference pages are complete.
//     "make test" samples them, and "make thorough" runs the rest. Litestream's commands are in
//     "make interop".
//   - deploy, alerts, grafana: the files in deploy/ work with the real stores and Prometheus, and
//     use only metrics that exist. "make test" and "make thorough" run them.
//
// The files named *_measure_test.go produce the manual's performance figures, and
// "make help-measure" lists their targets. Most other files test one feature on a server or a
// cluster.
package e2e

import (
	"flag"
	"os"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestMain(m *testing.M) {
	// The tests mostly wait for processes, so run more of them than there are CPUs.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	code := m.Run()
	servertest.StopShared()
	testkit.RemoveBinaries()
	os.Exit(code)
}
