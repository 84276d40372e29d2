package postgres

import (
	"crypto/rand"
	"encoding/hex"
	"sync"
	"time"

	"github.com/notifier/notifier"
)

// idGenerator generates notification IDs except for their timestamp, which the database adds on insert. A
// process's IDs increase even if the clock is set back, and no node's clock determines a row's
// partition.
type idGenerator struct {
	mu sync.Mutex
	// floor is the earliest timestamp, in Unix milliseconds, that the next IDs may have.
	floor int64
	seq   int
}

// maxSeq is the largest sequence number that fits in an ID.
const maxSeq = 0x0fff

// nextSuffixes returns the earliest allowed timestamp and, for n IDs, the hexadecimal digits that follow the timestamp.
func (m *idGenerator) nextSuffixes(n int) (floor int64, tails []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.seq+n > maxSeq+1 {
		// The sequence numbers are used up, so continue in a later millisecond.
		m.floor, m.seq = m.floor+1, 0
	}
	tails = make([]string, n)
	for i := range tails {
		var r [8]byte
		rand.Read(r[:]) // never returns an error
		id := notifier.NewID(epoch, uint16(m.seq+i), r)
		tails[i] = hex.EncodeToString(id[6:])
	}
	m.seq += n
	return m.floor, tails
}

// observeID raises the floor to the timestamp of a stored ID.
func (m *idGenerator) observeID(id notifier.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.floor = max(m.floor, id.Time().UnixMilli())
}

// newID returns a complete ID with the given timestamp, for pauses and suppressions.
func (m *idGenerator) newID(at time.Time) notifier.ID {
	var r [8]byte
	rand.Read(r[:])
	return notifier.NewID(at, 0, r)
}
