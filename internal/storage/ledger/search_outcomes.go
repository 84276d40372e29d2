package ledger

import (
	"context"
	"slices"
)

// outcomeSearch finds the candidates of a search by Possibility, one window of outcomes at a time.
type outcomeSearch struct{ SearchSnapshot }

// Older returns up to n candidates from the newest window of a range.
func (o outcomeSearch) Older(ctx context.Context, in Range, n int) (Older, error) {
	start, err := o.WindowStart(ctx, in.From, in.To)
	if err != nil {
		return Older{}, err
	}
	ids, err := o.ScanWindow(ctx, laterID(in.From, start), in.To, n)
	if err != nil {
		return Older{}, err
	}
	batch := Older{Next: start, Rows: len(ids)}
	if len(ids) == n {
		batch.Next = ids[n-1]
	}
	batch.IDs = slices.Compact(ids)
	return batch, nil
}
