// Package crash tests the delivery guarantees of the notifier binary while processes are killed, stores
// fail or are restored, and providers misbehave.
//
// Larger families of tests share a file prefix. "make test" samples or skips their large tests, and
// "make thorough" runs those that need no build tag.
//
//   - crash: a node is killed, or a response is lost, at each step of a delivery. Each crashCell
//     runs on a server built with the tag faultpoint.
//   - chaos: each kind of fault strikes at each step on several nodes. The fixture is an arena, a
//     cluster whose stores are behind faulty proxies. "make chaos" also runs the whole matrix.
//   - storm, stalls, durable: nodes are killed or suspended under load, or killed right after
//     they respond. "make chaos" runs them at full scale.
//   - power_cut: an in-process node restarts on the SQLite files that a simulated power cut leaves.
//     The fixture is a powerTrace.
//   - nodes: nodes cooperate through restarts, restores and store outages. "make chaos" runs most
//     of them at full scale.
//   - journal: a restored ledger is repaired from its journal, or does without a damaged one. The
//     fixture is a journalSite.
//   - outage: a backlog builds up during a provider outage and drains, without delaying a healthy
//     account. The fixture is an outageWorld, and the target is "make outages".
//   - prove: the guarantees hold under random faults and operator actions. The fixture is a proof,
//     and the target is "make prove".
//   - drill: each failure fires only its own alerts, and the runbook resolves them. The fixture is
//     a drill, three nodes and a real Prometheus. Only "make drill" runs it.
//   - upgrade: nodes of the previous release are replaced under load, and rolled back. The fixture
//     is an upgrade, a cluster with both binaries. Only "make upgrade" runs it.
package crash

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
