package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// takeOwnership refuses a journal that belongs to another copy of the ledger. A copied configuration keeps its
// journal.dir, and the original would otherwise replay the copy's cancellations after its next start.
//
// A journal that was copied or moved, or whose ledger is gone, passes to f.Ledger.
func (f *Files) takeOwnership() error {
	if f.Ledger == "" {
		return nil
	}
	dir, err := filepath.Abs(f.dir)
	if err != nil {
		return err
	}
	ledger, err := filepath.Abs(f.Ledger)
	if err != nil {
		return err
	}
	name, own := filepath.Join(dir, "owner"), dir+"\x00"+ledger
	content, _ := os.ReadFile(name) // a new journal has no owner
	if string(content) == own {
		return nil
	}
	ownerDir, ownerLedger, _ := strings.Cut(string(content), "\x00")
	if _, err := os.Stat(ownerLedger); err == nil && isSameFile(ownerDir, dir) && !isSameFile(ownerLedger, ledger) {
		return fmt.Errorf("%s belongs to the ledger %s: give this copy its own journal.dir, or rename that file if this ledger replaces it", f.dir, ownerLedger)
	}
	_ = os.WriteFile(name, []byte(own), 0o600) // a full disk must still take opt-outs
	return nil
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
