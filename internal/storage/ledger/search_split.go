package ledger

import (
	"context"
	"slices"

	"github.com/notifier/notifier"
)

// splitFactor is how many times its requested size a batch may be before it is split. Reading some extra candidates
// costs less than another round of queries.
const splitFactor = 20

// batchSplitter returns an oversized batch in parts, newest first, so that a search stops reading candidates when its
// page is full. Such batches come from the search index, where one entry can stand for thousands of notifications.
type batchSplitter struct {
	SearchSnapshot
	// rest is the part of the current batch that has not been returned yet.
	rest Older
}

// Older returns the next part of the current batch, or else starts a new batch. Each call must continue at the Next of
// the previous call.
func (b *batchSplitter) Older(ctx context.Context, in Range, n int) (Older, error) {
	if len(b.rest.IDs) == 0 {
		batch, err := b.SearchSnapshot.Older(ctx, in, n)
		if err != nil {
			return Older{}, err
		}
		batch.IDs = sortNewestFirst(batch.IDs)
		b.rest = batch
	}
	size := min(splitFactor*n, maxSearchBatch)
	if len(b.rest.IDs) <= size {
		last := b.rest
		b.rest = Older{}
		return last, nil
	}
	// The rows that were scanned for the batch count with its last part. If they ended the search earlier, the next
	// page would scan them again.
	part := Older{IDs: b.rest.IDs[:size], Next: b.rest.IDs[size-1], Rows: size}
	b.rest.IDs = b.rest.IDs[size:]
	b.rest.Rows -= size
	return part, nil
}

// sortNewestFirst sorts ids in place and returns them without duplicates.
func sortNewestFirst(ids []notifier.ID) []notifier.ID {
	slices.SortFunc(ids, func(a, b notifier.ID) int { return compareIDs(b, a) })
	return slices.Compact(ids)
}
