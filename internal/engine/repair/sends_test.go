package repair

import (
	"testing"
	"time"

	"github.com/notifier/notifier/internal/storage/journal"
)

// fill adds n full entries to b, one a second from start. Each begins with its number.
func fill(b *sendBuffer, start time.Time, n int) {
	for i := range n {
		b.add(start.Add(time.Duration(i)*time.Second), func(entry []byte) []byte {
			return append(append(entry, byte(i)), make([]byte, maxEntryBytes)...)
		})
	}
}

func TestSendBuffer_NamesWhatItDrops(t *testing.T) {
	t.Parallel()
	var b sendBuffer
	start := time.Unix(1000, 0)
	fill(&b, start, maxBufferedEntries)
	taken := b.take()
	if len(taken.entries) != maxBufferedEntries || taken.doubt != (journal.Doubt{}) {
		t.Fatalf("at the limit, got %d entries and the doubt %v; want all and none", len(taken.entries), taken.doubt)
	}

	// Two entries arrive during an append that fails.
	end := start.Add(time.Hour)
	fill(&b, end, 2)
	b.putBack(taken, end)
	taken = b.take()
	if want := (journal.Doubt{From: start, To: end}); len(taken.entries) != maxBufferedEntries || taken.entries[0][0] != 2 || taken.doubt != want {
		t.Errorf("got %d entries from number %d, and the doubt %v; want the newest, and %v", len(taken.entries), taken.entries[0][0], taken.doubt, want)
	}
	if taken = b.take(); len(taken.entries) > 0 || taken.doubt != (journal.Doubt{}) {
		t.Errorf("got %d entries and the doubt %v from an empty buffer", len(taken.entries), taken.doubt)
	}
}
