package service

import (
	"errors"
	"path/filepath"
	"testing"
)

// SetDisk makes the service see a disk of that size, with the bytes that free returns. Call it before Run.
func (s *Service) SetDisk(total uint64, free func() uint64) {
	s.health.disk = func() (diskSpace, error) { return diskSpace{total: total, free: free()}, nil }
}

func TestLedgerDisk_IsNearlyFull(t *testing.T) {
	t.Parallel()
	const mb, gb = 1_000_000, 1_000_000_000
	for name, tc := range map[string]struct {
		space diskSpace
		err   error
		want  bool
	}{
		"small disk under 5%":   {diskSpace{100 * mb, 5*mb - 1}, nil, true},
		"small disk at 5%":      {diskSpace{100 * mb, 5 * mb}, nil, false},
		"large disk under 1 GB": {diskSpace{500 * gb, gb - 1}, nil, true},
		"large disk at 1 GB":    {diskSpace{500 * gb, gb}, nil, false},
		"disk without a size":   {diskSpace{}, nil, false},
		"failed measurement":    {diskSpace{total: gb}, errors.ErrUnsupported, false},
	} {
		disk := ledgerDisk(func() (diskSpace, error) { return tc.space, tc.err })
		if got := disk.isNearlyFull(); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
	if newLedgerDisk("").isNearlyFull() {
		t.Error("a node without a SQLite ledger reports its disk")
	}
}

func TestLedgerDisk_Measures(t *testing.T) {
	t.Parallel()
	space, err := newLedgerDisk(filepath.Join(t.TempDir(), "notifier.db"))()
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("this system's disks are not measured")
	}
	if err != nil || space.free == 0 || space.free > space.total {
		t.Errorf("got %+v, %v; want a disk with free space", space, err)
	}
}
