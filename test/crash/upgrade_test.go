//go:build compat

package crash

import "testing"

// The procedure in docs/operations/upgrade.md, under load, delivers every message exactly once.
func TestUpgrade_UnderLoad(t *testing.T) {
	u := startPreviousRelease(t, 3)
	f := u.startLoad()
	u.awaitTraffic(f)
	u.migrate()
	// The previous release still starts after the migration.
	u.Nodes[2].Stop()
	u.Nodes[2].Start()
	var ids []string
	for i, s := range u.Nodes {
		u.awaitTraffic(f)
		u.replace(s)
		// A node of either release may send these deliveries.
		ids = append(ids, u.sendFeatures(s, 10*(i+1))...)
	}
	u.awaitTraffic(f)
	u.checkSentOnce(f, ids)
}
