package service

import "path/filepath"

// diskSpace is the size of a file system and the part that an unprivileged process can still use, in bytes.
type diskSpace struct{ total, free uint64 }

// isNearlyFull requires both limits, so that neither a small, empty disk nor a large one with room for weeks is reported.
func (s diskSpace) isNearlyFull() bool {
	const minFree, minFreePercent = 1_000_000_000, 5
	return s.free < minFree && s.free*100 < s.total*minFreePercent
}

// ledgerDisk measures the disk of a SQLite ledger. It is nil with Postgres.
type ledgerDisk func() (diskSpace, error)

// newLedgerDisk returns the ledgerDisk of an existing file, or nil if file is empty.
func newLedgerDisk(file string) ledgerDisk {
	if file == "" {
		return nil
	}
	dir := filepath.Dir(resolveLinks(file))
	return func() (diskSpace, error) { return measureDisk(dir) }
}

// isNearlyFull is false if the disk cannot be measured. The ledger's own health check reports a broken disk.
func (measure ledgerDisk) isNearlyFull() bool {
	if measure == nil {
		return false
	}
	space, err := measure()
	return err == nil && space.isNearlyFull()
}
