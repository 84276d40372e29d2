//go:build !mutant_sync_off

package sqlite

// syncMode makes every commit wait for fsync, on which the durability of Accept depends.
const syncMode = "FULL"
