//go:build compat

package e2e

import "testing"

// The procedure in docs/operations/upgrade.md, under load, delivers every message exactly once.
func TestUpgrade_UnderLoad(t *testing.T) {
	onBothPostgresLedgers(t, 3, func(t *testing.T, u *upgrade) {
		f := u.startLoad()
		u.awaitTraffic(f)
		u.migrate()
		// The previous release still starts after the migration.
		u.nodes[2].stop()
		u.nodes[2].start()
		var ids []string
		for i, s := range u.nodes {
			u.awaitTraffic(f)
			u.replace(s)
			// The first new node accepts every feature, although any node may send the deliveries.
			ids = append(ids, u.sendFeatures(s, 10*(i+1))...)
		}
		u.awaitTraffic(f)
		u.checkSentOnce(f, ids)
	})
}
