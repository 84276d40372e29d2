package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
)

// Journaled has the methods with which a ledger feeds its journal, and is repaired from it.
type Journaled interface {
	// Unjournaled returns up to limit changes that the journal may lack, newest first.
	Unjournaled(ctx context.Context, limit int) ([]journal.Change, error)
	// DeleteUnjournaled deletes the changes with the given IDs, and TrimUnjournaled those that are older than
	// journal.ChoicesKept, as in a ledger without a journal.
	DeleteUnjournaled(ctx context.Context, ids []int64) error
	TrimUnjournaled(ctx context.Context) error
	// RecordBacklog adds a change that has only journal.Change.Backlog.
	RecordBacklog(ctx context.Context, since time.Time) error
	// SuppressionsByID and PausesByID omit IDs that do not exist.
	SuppressionsByID(ctx context.Context, ids []string) ([]notifier.Suppression, error)
	PausesByID(ctx context.Context, ids []string) ([]notifier.Pause, error)
	// Identify returns a record for each delivery that exists, with only ID, Key, Effect, KeyExpiry and Redrive set.
	Identify(ctx context.Context, ids []notifier.DeliveryID) ([]journal.Record, error)

	// JournalState returns what the ledger stores about its journal.
	JournalState(ctx context.Context) (journal.State, error)
	// StorePosition sets the position in the named journal, and clears the skips. A shared ledger does nothing unless it is
	// in normal service and recognizes mark, because a rewound ledger would skip its gap forever.
	StorePosition(ctx context.Context, name string, at journal.Position, mark string) error
	// StoreProgress records a replay, and sets its pause's Report and GapStart. It does nothing if another replay has
	// changed the position.
	StoreProgress(ctx context.Context, p *journal.Progress) error
	// StoreSkips sets journal.State.Skips.
	StoreSkips(ctx context.Context, skips []journal.Skip) error
	// RenameJournal switches to another journal.
	RenameJournal(ctx context.Context, name string) error
	// Commits returns the number of this process's commits that changed more than bookkeeping.
	Commits() int64
	// PauseOnce creates a pause of an order with the given ID, unless an active or ended pause has that ID.
	PauseOnce(ctx context.Context, p notifier.Pause) error
	// NewestAcceptedAt returns when the newest notification was accepted, or zero if there is none.
	NewestAcceptedAt(ctx context.Context) (time.Time, error)

	// MergeChoices stores all but c.Records in one commit, without journaling them again. It keeps a row that is ended or
	// later, and omits an active suppression if an equivalent one is active.
	MergeChoices(ctx context.Context, c *journal.Choices) error
	// RepairNotifications applies route.Notification.Repair to each notification that exists, in one commit.
	RepairNotifications(ctx context.Context, records map[notifier.ID][]journal.Record) (route.Repaired, error)
	// KeepLostRecords stores the records of deliveries that the ledger lacks. It is idempotent.
	KeepLostRecords(ctx context.Context, records []journal.Record) error
	// LostRecords returns the stored records that have one of the given keys.
	LostRecords(ctx context.Context, keys []journal.Digest) ([]journal.Record, error)
	// TrimLostRecords deletes up to limit records whose KeepUntil has passed, and returns their number.
	TrimLostRecords(ctx context.Context, limit int) (int, error)
}

// A choice is acknowledged only after its commit and one attempt to journal it. The following methods make that attempt.
// They do so even if the call changed nothing, because it may be a retry after a crash.

// journalChoice returns err.
func (l *Ledger) journalChoice(err error) error {
	if err == nil && l.JournalChoices != nil {
		l.JournalChoices()
	}
	return err
}

// Suppress is like [Database.Suppress], and journals the choice. A bounce is no choice, and can wait a second.
func (l *Ledger) Suppress(ctx context.Context, s notifier.Suppression) (notifier.Suppression, error) {
	saved, err := l.Database.Suppress(ctx, s)
	if s.Cause == notifier.CauseInvalidAddress && s.By == notifier.ByProvider {
		return saved, err
	}
	return saved, l.journalChoice(err)
}

// SuppressMany is like [Database.SuppressMany], and journals the choice.
func (l *Ledger) SuppressMany(ctx context.Context, list []notifier.Suppression) error {
	return l.journalChoice(l.Database.SuppressMany(ctx, list))
}

// Unsubscribe is like [Database.Unsubscribe], and journals the choice.
func (l *Ledger) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error) {
	saved, err := l.Database.Unsubscribe(ctx, s, id)
	return saved, l.journalChoice(err)
}

// Unsuppress is like [Database.Unsuppress], and journals the choice.
func (l *Ledger) Unsuppress(ctx context.Context, tenant, id, by, why string) (notifier.Suppression, bool, error) {
	s, ended, err := l.Database.Unsuppress(ctx, tenant, id, by, why)
	return s, ended, l.journalChoice(err)
}

// Pause is like [Database.Pause], and journals the choice. A rewound ledger must not write to the journal.
func (l *Ledger) Pause(ctx context.Context, p notifier.Pause) (notifier.Pause, error) {
	created, err := l.Database.Pause(ctx, p)
	if p.Cause == notifier.PauseRewound {
		return created, err
	}
	return created, l.journalChoice(err)
}

// Resume is like [Database.Resume], and journals the choice.
func (l *Ledger) Resume(ctx context.Context, id, by, why string) (notifier.Pause, bool, error) {
	p, ended, err := l.Database.Resume(ctx, id, by, why)
	return p, ended, l.journalChoice(err)
}

// DeclinePause is like [Database.DeclinePause], and journals the choice.
func (l *Ledger) DeclinePause(ctx context.Context, id, by, why string) error {
	return l.journalChoice(l.Database.DeclinePause(ctx, id, by, why))
}

// CancelFanout is like [Database.CancelFanout], and journals the choice.
func (l *Ledger) CancelFanout(ctx context.Context, tenant, id string, by notifier.Cancellation) error {
	return l.journalChoice(l.Database.CancelFanout(ctx, tenant, id, by))
}

// CancelMany is like [Database.CancelMany], and journals the choice.
func (l *Ledger) CancelMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, by notifier.Cancellation) ([]action.Cancelled, error) {
	results, err := l.Database.CancelMany(ctx, tenant, ids, by)
	return results, l.journalChoice(err)
}

// ResolveMany is like [Database.ResolveMany], and journals the choice.
func (l *Ledger) ResolveMany(ctx context.Context, tenant string, ids []notifier.DeliveryID, r notifier.Resolution) ([]action.Result, error) {
	results, err := l.Database.ResolveMany(ctx, tenant, ids, r)
	return results, l.journalChoice(err)
}

// Erase is like [Database.Erase], and journals the choice.
func (l *Ledger) Erase(ctx context.Context, ids []notifier.ID, by string) ([]notifier.ID, error) {
	unfinished, err := l.Database.Erase(ctx, ids, by)
	return unfinished, l.journalChoice(err)
}
