package sqlite

import (
	"context"
	"database/sql"
	"sync/atomic"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/spelling"
)

// suppressionFilter is a bitmap of the hashes of suppressed recipients and addresses, which saves the
// lookup for most deliveries. Bits are never cleared. A hash collision, or an ended or rolled-back
// suppression, only costs a lookup.
type suppressionFilter struct {
	bits [1 << ledger.EntryBits / 32]atomic.Uint32
	// whole is true once the suppressions that existed at startup are loaded.
	whole  atomic.Bool
	stop   context.CancelFunc
	loaded chan struct{}
}

// startLoading loads the existing suppressions in the background, once the channel after is closed. The writer adds new
// ones. If loading fails, every delivery is looked up in the database.
func (s *suppressionFilter) startLoading(db *sql.DB, after <-chan struct{}) {
	const all = `SELECT tenant, recipient, address FROM suppression NOT INDEXED WHERE ended_at = 0
		UNION ALL SELECT '', '', address FROM consent WHERE channel = 'sms'`
	ctx, stop := context.WithCancel(context.Background())
	s.stop, s.loaded = stop, make(chan struct{})
	go func() {
		defer close(s.loaded)
		<-after
		err := queryEachRow(ctx, db, all, func(scan func(...any) error) error {
			var tenant, recipient, address string
			err := scan(&tenant, &recipient, &address)
			s.add(tenant, recipient, address)
			return err
		})
		s.whole.Store(err == nil)
	}()
}

func (s *suppressionFilter) stopLoading() {
	s.stop()
	<-s.loaded
}

// add sets the bit of a suppression's recipient or, if it has none, its address in each spelling.
func (s *suppressionFilter) add(tenant, recipient, address string) {
	if recipient != "" {
		s.set(ledger.RecipientEntry(tenant, recipient))
		return
	}
	s.set(ledger.AddressEntry(tenant, address))
	for _, other := range spelling.OtherNumbers(notifier.Folded(address)) {
		s.set(ledger.AddressEntry(tenant, other))
	}
}

// addConsent sets the bits of an address that has a consent, which belongs to no tenant.
func (s *suppressionFilter) addConsent(address string) { s.add("", "", address) }

func (s *suppressionFilter) excludesConsent(address string) bool {
	return s.excludesAll(ledger.AddressEntry("", address))
}

func (s *suppressionFilter) set(name ledger.Entry) {
	s.bits[name.Number()/32].Or(1 << (name.Number() % 32))
}

// excludesAll reports whether the filter proves that none of the given recipients or addresses is suppressed.
func (s *suppressionFilter) excludesAll(names ...ledger.Entry) bool {
	if !s.whole.Load() {
		return false
	}
	for _, name := range names {
		if s.bits[name.Number()/32].Load()&(1<<(name.Number()%32)) != 0 {
			return false
		}
	}
	return true
}
