package deliverytest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/enginetest"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// MarkedLedger wraps the real ledger to simulate lost commits.
type MarkedLedger struct {
	enginetest.Shared
	ChangeCount, Trusted atomic.Int64

	Mu      sync.Mutex
	given   int
	Rewound bool
	// Forgetful makes the ledger hide the pauses that operators created.
	Forgetful bool
	// InUse makes the ledger report that it already holds notifications.
	InUse bool
	Asked []string
}

// InstallInto is an Option that wraps an engine's ledger.
func (m *MarkedLedger) InstallInto(c *delivery.Config, _ map[string]string) {
	m.Database = c.Ledger.Database()
	c.Ledger = enginestore.NewHandle(m)
}

func (m *MarkedLedger) Mark(_ context.Context, was string) (string, bool, error) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	m.Asked = append(m.Asked, was)
	if was != "" && m.Rewound {
		return "", false, nil
	}
	m.given++
	return fmt.Sprintf("mark %d", m.given), true, nil
}

func (m *MarkedLedger) Used(context.Context) (bool, error) { return m.InUse, nil }

func (m *MarkedLedger) Changes() int64 { return m.ChangeCount.Load() }

func (m *MarkedLedger) Trust(changes int64) { m.Trusted.Store(changes) }

// Resume also records that an operator has accepted the rewound ledger.
func (m *MarkedLedger) Resume(ctx context.Context, id, by, why string) (notifier.Pause, bool, error) {
	p, ended, err := m.Database.Resume(ctx, id, by, why)
	if err == nil && p.Cause == notifier.PauseRewound {
		m.Mu.Lock()
		m.Rewound = false
		m.Mu.Unlock()
	}
	return p, ended, err
}

func (m *MarkedLedger) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	list, err := m.Database.Pauses(ctx)
	if m.Forgetful {
		list = slices.DeleteFunc(list, func(p notifier.Pause) bool { return p.Cause != notifier.PauseRewound })
	}
	return list, err
}

// LoseCommits makes the ledger reject its earlier marks, as it would after a restore from a backup.
func (m *MarkedLedger) LoseCommits() {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	m.Rewound = true
}
