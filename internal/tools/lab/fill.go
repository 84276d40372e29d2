package lab

import (
	"context"
	"fmt"
	"slices"
)

// selection is a scenario and its hop.
type selection struct {
	hop      *hop
	scenario *scenario
}

// path returns the URL path and query of the scenario's page.
func (s selection) path() string { return pathOf(s.hop, s.scenario) }

// selections returns every scenario, in the order of the table.
func (l *Lab) selections() (all []selection) {
	for i := range l.hops {
		h := &l.hops[i]
		for j := range h.Scenarios {
			all = append(all, selection{h, &h.Scenarios[j]})
		}
	}
	return all
}

// opening returns the scenario that the page shows first.
func (l *Lab) opening() selection {
	all := l.selections()
	return all[slices.IndexFunc(all, func(s selection) bool { return s.hop.Name == openingHop && s.scenario.Name == openingScenario })]
}

// Fill starts to run every scenario in the background, so that the table needs no click. Only the first call has an
// effect. The first view of the page also calls it.
func (l *Lab) Fill() {
	l.fillOnce.Do(func() {
		go func() {
			err := l.runMissing()
			l.mu.Lock()
			defer l.mu.Unlock()
			l.fillErr = err
		}()
	})
}

// runMissing runs the scenarios that have no result, starting with the opening one. It takes runLock for each scenario
// separately, so a user's run waits for one scenario at most.
func (l *Lab) runMissing() error {
	for _, s := range slices.Insert(l.selections(), 0, l.opening()) {
		err := l.withRunLock(l.lifetime, func() error {
			if l.hasResult(s) {
				return nil
			}
			return l.runLocked(s)
		})
		if err != nil {
			return s.wrapError(err)
		}
	}
	return nil
}

// runAll runs every scenario, including those that have a result.
func (l *Lab) runAll(ctx context.Context) error {
	for _, s := range l.selections() {
		if err := l.run(ctx, s); err != nil {
			return s.wrapError(err)
		}
	}
	return nil
}

func (s selection) wrapError(err error) error {
	return fmt.Errorf("%s, %s: %w", s.hop.Name, s.scenario.Name, err)
}

func (l *Lab) hasResult(s selection) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.results[s.path()] != nil
}
