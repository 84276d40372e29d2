package admin

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
)

// bulkResult accumulates the results of a bulk action.
type bulkResult struct {
	notifier.Acted
	// conflicts groups the deliveries that the ledger rejected, by error message.
	conflicts map[string]*notifier.Refusal
}

// addResults counts the results for targets. A state conflict does not stop the action, but any
// other rejection is returned.
func (r *bulkResult) addResults(targets []target, results []action.Result) error {
	for i, result := range results {
		switch {
		case result.Err != nil:
			if err := r.addConflict(targets[i].id, result.Err); err != nil {
				return err
			}
		case result.Already:
			r.Already++
		default:
			r.Done++
		}
	}
	return nil
}

// addRedrives is like addResults, for the redrives that follow resolutions.
func (r *bulkResult) addRedrives(targets []target, results []action.Result) error {
	for i, result := range results {
		if result.Err == nil && !result.Already {
			r.Redriven++
		} else if err := r.addConflict(targets[i].id, result.Err); err != nil {
			return err
		}
	}
	return nil
}

// addConflict counts a state conflict and returns nil. It returns other errors unchanged.
func (r *bulkResult) addConflict(id notifier.DeliveryID, err error) error {
	apiErr, ok := errors.AsType[*notifier.Error](err)
	switch {
	case ok && apiErr.Code == notifier.CodeNotFound:
		return nil // retention deleted the delivery after the search
	case !ok || apiErr.Code != notifier.CodeStateConflict:
		return err
	}
	r.Refused++
	if r.conflicts == nil {
		r.conflicts = map[string]*notifier.Refusal{}
	}
	if r.conflicts[apiErr.Message] == nil {
		r.conflicts[apiErr.Message] = &notifier.Refusal{Detail: apiErr.Message, Example: id}
	}
	r.conflicts[apiErr.Message].Count++
	return nil
}

// summary returns the totals, with the most frequent conflict first.
func (r *bulkResult) summary(nextCursor string) notifier.Acted {
	out := r.Acted
	out.Next = nextCursor
	for _, c := range r.conflicts {
		out.Refusals = append(out.Refusals, *c)
	}
	slices.SortFunc(out.Refusals, func(a, b notifier.Refusal) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Detail, b.Detail))
	})
	return out
}
