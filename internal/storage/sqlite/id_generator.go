package sqlite

import (
	"crypto/rand"
	"time"

	"github.com/notifier/notifier"
)

// idGenerator generates increasing IDs, even across restarts and if the clock is set back. Only the writer uses it.
type idGenerator struct {
	ms  int64
	seq uint16
}

const maxSeq = 0x0fff

func (m *idGenerator) nextID(now time.Time) notifier.ID {
	ms := now.UnixMilli()
	switch {
	case ms > m.ms:
		m.ms, m.seq = ms, 0
	case m.seq < maxSeq:
		m.seq++
	default: // this millisecond's 4,096 IDs are used up, so continue in the next
		m.ms, m.seq = m.ms+1, 0
	}
	var r [8]byte
	rand.Read(r[:]) // never returns an error
	return notifier.NewID(time.UnixMilli(m.ms), m.seq, r)
}

// nextMillisecond advances the generator to the next millisecond and returns it. IDs generated so far have earlier
// timestamps, and future IDs do not.
func (m *idGenerator) nextMillisecond() int64 {
	m.ms, m.seq = m.ms+1, 0
	return m.ms
}

// skipCoveredIDs advances the generator past the search index and the retention cursors, which would miss earlier IDs.
// After the clock is set back, they can be ahead of both the clock and the newest notification.
func (w *writer) skipCoveredIDs() error {
	r, err := w.queryRow(directoryRangeSQL)
	if err != nil {
		return err
	}
	w.ids.skipThrough(r.int(1) - 1)
	return w.forEachRow(`SELECT nid FROM retention_cursor WHERE job IN ('content', 'records')`, func(r row) error {
		w.ids.skipThrough(idFromBytes(r.bytes(0)).Time().UnixMilli())
		return nil
	})
}

// skipThrough makes all further IDs later than the Unix millisecond ms.
func (m *idGenerator) skipThrough(ms int64) {
	if ms >= m.ms {
		*m = idGenerator{ms: ms, seq: maxSeq}
	}
}
