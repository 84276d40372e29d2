//go:build mutant_sync_off

package sqlite

// syncMode is deliberately unsafe. The durability test must fail with this build tag.
const syncMode = "OFF"
