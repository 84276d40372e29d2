package archive

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"
)

const (
	positionFile = ".position"
	// overlap is how long before the last run the next one starts. It covers slow commits and small steps of the clock.
	overlap = time.Hour
	// maxRuns limits position.Runs.
	maxRuns = 1000
	// maxRecent limits position.Recent, and thereby the memory. The next run repeats the records beyond it.
	maxRecent = 250_000
)

// position is the progress of an archive.
type position struct {
	// Tenant, Types and Region are those of the first run. Another export would skip the changes before the last run.
	Tenant string   `json:"tenant"`
	Types  []string `json:"types"`
	Region string   `json:"region"`
	// Runs holds the ledger's time at the start of the latest runs, oldest first.
	Runs []time.Time `json:"runs"`
	// Recent holds the fingerprints of the records that the next run will get again.
	Recent []byte `json:"recent"`
}

func readPosition(path string) (p position, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err != nil {
		return p, err
	}
	if json.Unmarshal(text, &p) != nil || len(p.Runs) == 0 || len(p.Recent)%fingerprintSize != 0 {
		return p, fmt.Errorf("%s is damaged: delete it, and the next run archives every delivery again", path)
	}
	return p, nil
}

// lastRun returns zero before the first run.
func (p *position) lastRun() time.Time {
	if len(p.Runs) == 0 {
		return time.Time{}
	}
	return p.Runs[len(p.Runs)-1]
}

// since returns the time of the earliest change that the next run requests.
func (p *position) since() time.Time {
	if len(p.Runs) == 0 {
		return time.Unix(0, 0).UTC()
	}
	return p.lastRun().Add(-overlap)
}

// checkSource fails if a page is from another export than the earlier runs.
func (p *position) checkSource(first *page) error {
	hasOtherRegion := p.Region != "" && p.Region != first.Region
	if len(p.Runs) == 0 || p.Tenant == first.Tenant && slices.Equal(p.Types, first.Types) && !hasOtherRegion {
		return nil
	}
	const source = "the tenant %q, the types %q and the region %q"
	return fmt.Errorf("the directory archives "+source+", but this API key and server have "+source+": use a directory for each",
		p.Tenant, p.Types, p.Region, first.Tenant, first.Types, first.Region)
}

// rewind forgets the runs that prove nothing about the ledger of a first page, and reports whether there were any. They
// read a ledger that a restore has since replaced, or a clock that was ahead.
func (p *position) rewind(first *page) bool {
	limit := first.AsOf.Add(overlap / 2)
	if first.RestoredAt.After(p.lastRun()) {
		limit = first.GapStart
	}
	before := len(p.Runs)
	p.Runs = slices.DeleteFunc(p.Runs, limit.Before)
	return len(p.Runs) < before
}

// advance records a complete run.
func (p *position) advance(first *page, recent []byte) {
	runs := append(p.Runs, first.AsOf)
	*p = position{Tenant: first.Tenant, Types: first.Types, Region: first.Region, Runs: runs[max(0, len(runs)-maxRuns):], Recent: recent}
}
