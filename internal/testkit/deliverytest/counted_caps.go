package deliverytest

import (
	"context"
	"sync"

	"github.com/notifier/notifier/caps"
)

// CountedCaps counts the Spend calls of each delivery.
type CountedCaps struct {
	*caps.Memory
	Mu     sync.Mutex
	Spends map[string]int
}

func (s *CountedCaps) Spend(ctx context.Context, unit, holder string, of []caps.Cap) (caps.Decision, error) {
	d, err := s.Memory.Spend(ctx, unit, holder, of)
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Spends[holder]++
	return d, err
}

// SpendCount returns the number of Spend calls for one holder.
func (s *CountedCaps) SpendCount(holder string) int {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Spends[holder]
}
