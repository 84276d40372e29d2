package ledger

import (
	"bytes"
	"encoding/binary"
	"iter"
	"time"

	"github.com/notifier/notifier"
)

// The directory is a search index that maps a recipient or address to the times at which
// its notifications were accepted. Ordinary database indexes would make accepting a
// notification more expensive: by about a sixth for recipients and a quarter for
// addresses.
//
// The directory is written later instead, in segments that each cover a time range (see
// Stretch). Each segment is divided into hash buckets called pages. A search reads one
// page per segment, and scans the notifications that are not indexed yet.

const (
	// DirectoryPages is the number of hash buckets, called pages, per index segment (Stretch).
	DirectoryPages = 64
	// DirectoryStretch is the number of notifications in a full index segment.
	DirectoryStretch = 2048
	// An entry is a three-byte hash and a five-byte offset in milliseconds from Stretch.From.
	entrySize = 8
	hashBytes = 3
)

// Entry is the hashed search index key of a recipient, address or type. Hashes can collide,
// so readers must verify matches.
type Entry struct {
	// Page is the entry's hash bucket, which is the same in every index segment.
	Page int
	hash [hashBytes]byte
}

// EntryBits is the width of Entry.Number in bits.
const EntryBits = 8 * hashBytes

// Number returns the entry's hash.
func (e Entry) Number() uint32 {
	return uint32(e.hash[0]) | uint32(e.hash[1])<<8 | uint32(e.hash[2])<<16
}

// RecipientEntry returns the entry for a tenant's recipient.
func RecipientEntry(tenant, recipient string) Entry { return hashEntry(tenant, "r", recipient) }

// AddressEntry returns the entry for a tenant's address, normalized by
// notifier.Folded.
func AddressEntry(tenant, address string) Entry {
	return hashEntry(tenant, "a", notifier.Folded(address))
}

// hashEntry hashes strings into a search index key. It uses the fast FNV-1a hash, because
// the SQLite ledger calls it twice for every accepted notification.
func hashEntry(words ...string) Entry {
	const offset, prime = 14695981039346656037, 1099511628211
	h := uint64(offset)
	for _, word := range words {
		for i := range len(word) {
			h = (h ^ uint64(word[i])) * prime
		}
		h *= prime // separate the strings
	}
	h ^= h >> 32 // mix the high bits into the low bits
	return Entry{int(h % DirectoryPages), [hashBytes]byte{byte(h >> 8), byte(h >> 16), byte(h >> 24)}}
}

// Stretch is one segment of the search index (the directory). It covers the notifications
// accepted in [From, To), in Unix milliseconds.
type Stretch struct {
	From, To int64
	Pages    [DirectoryPages + 1][]byte
	// types counts the notifications of each type, by its hash.
	types map[[hashBytes]byte]int
}

// directoryWait is the age in milliseconds at which a partly filled index segment is
// written.
const directoryWait = 60 * 60 * 1000

// Full reports whether the index segment is large or old enough to be written.
func (s *Stretch) Full(notifications int, now time.Time) bool {
	return notifications >= DirectoryStretch || notifications > 0 && now.UnixMilli()-s.From > directoryWait
}

// Add indexes a notification by recipient and address. Add notifications oldest first.
func (s *Stretch) Add(id notifier.ID, tenant, recipient, address string) {
	s.Enter(id, RecipientEntry(tenant, recipient), AddressEntry(tenant, address))
}

// Enter adds a notification to the index segment under keys that the caller has already
// hashed.
func (s *Stretch) Enter(id notifier.ID, names ...Entry) {
	at := id.Time().UnixMilli() - s.From
	for _, e := range names {
		entry := e.encodeWithOffset(at)
		if page := s.Pages[e.Page]; !bytes.HasSuffix(page, entry[:]) { // consecutive deliveries often share a recipient
			s.Pages[e.Page] = append(page, entry[:]...)
		}
	}
}

// Page is one hash bucket of an index segment (Stretch).
type Page struct {
	From    int64
	Entries []byte
}

// Keys returns the key of each entry in the page, which has the given number.
func (p *Page) Keys(number int) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for i := len(p.Entries) - entrySize; i >= 0; i -= entrySize {
			if !yield(Entry{Page: number, hash: [hashBytes]byte(p.Entries[i:])}) {
				return
			}
		}
	}
}

// Find returns when the notifications indexed under the key e were accepted, in Unix
// milliseconds, newest first.
func (p *Page) Find(e Entry) (at []int64) {
	for i := len(p.Entries) - entrySize; i >= 0; i -= entrySize {
		entry := [entrySize]byte(p.Entries[i:])
		if [hashBytes]byte(entry[:]) != e.hash {
			continue
		}
		clear(entry[:hashBytes])
		at = append(at, p.From+int64(binary.BigEndian.Uint64(entry[:])))
	}
	return at
}
