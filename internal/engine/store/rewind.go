package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

// RewindHistory is a ledger that can find the end of its last restore, however many pauses have ended since.
type RewindHistory interface {
	// RewindResumedAt returns when a notifier.PauseRewound was last resumed, or zero if none was.
	RewindResumedAt(ctx context.Context) (time.Time, error)
}

// RewindResumedAt calls the ledger's [RewindHistory]. Without one, it searches the most recently ended pauses.
func (l *Ledger) RewindResumedAt(ctx context.Context) (time.Time, error) {
	if l.rewindHistory != nil {
		return l.rewindHistory.RewindResumedAt(ctx)
	}
	ended, err := l.PausesEnded(ctx, time.Unix(0, 0))
	if err != nil {
		return time.Time{}, err
	}
	for _, p := range ended {
		if p.Cause == notifier.PauseRewound {
			return p.EndedAt, nil
		}
	}
	return time.Time{}, nil
}
