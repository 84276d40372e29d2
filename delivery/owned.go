package delivery

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// owned is one item of a batched ledger write, with the owner of its lease.
type owned[I any] struct {
	owner ledger.Owner
	item  I
}

// writeByOwner calls write once for each owner in a batch, and returns the results in the batch's
// order. There are several owners only during a failover. After an error, some items may have been written.
func writeByOwner[I, R any](items []owned[I], write func(ledger.Owner, []I) ([]R, error)) ([]R, error) {
	results, group := make([]R, len(items)), make([]I, 0, len(items))
	for first, head := range items {
		if slices.ContainsFunc(items[:first], func(o owned[I]) bool { return o.owner == head.owner }) {
			continue
		}
		group = group[:0]
		for _, o := range items[first:] {
			if o.owner == head.owner {
				group = append(group, o.item)
			}
		}
		written, err := write(head.owner, group)
		if err != nil {
			return nil, err
		}
		if len(written) != len(group) {
			return nil, fmt.Errorf("a write of %d items returned %d results", len(group), len(written))
		}
		for i := first; i < len(items); i++ {
			if items[i].owner == head.owner {
				results[i], written = written[0], written[1:]
			}
		}
	}
	return results, nil
}
