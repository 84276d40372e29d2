package store

import "context"

// Scrubber is SQLite, whose files keep copies of erased data until Scrub is called.
type Scrubber interface {
	Scrub(ctx context.Context) error
}

// Scrub removes copies of erased data from SQLite's files. It does nothing with Postgres.
func (l *Ledger) Scrub(ctx context.Context) error {
	scrubber, ok := l.Database.(Scrubber)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := scrubber.Scrub(ctx); err != nil {
		return WriteError(err)
	}
	return nil
}
