package sqlite

import (
	"fmt"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// Queries treat JSON that is corrupt as empty, so that one row cannot fail a search or the event feed. Only a lease
// reports it.
const (
	// addressValueSQL is Address.Value, given a row d of delivery.
	addressValueSQL = `coalesce(iif(json_valid(d.address), d.address, NULL) ->> '$.value', '')`
	// termsSQL is the JSON of a row t of terms.
	termsSQL = `iif(json_valid(t.json), t.json, NULL)`
	// isCopySQL is Terms.Copy, given a row d of delivery and its row l of lane.
	isCopySQL = `(l.channel = 'email' AND (SELECT ` + termsSQL + ` ->> '$.copy' FROM terms t WHERE t.id = d.terms) IS 1)`
	// awaitsReceiptSQL is Terms.AwaitReceipt, given a row d of delivery.
	awaitsReceiptSQL = `(SELECT ` + termsSQL + ` ->> '$.await_receipt' FROM terms t WHERE t.id = d.terms) IS 1`
)

func decodeAddress(stored string) (a notifier.Address, err error) {
	if err := corrupt.DecodeJSON([]byte(stored), &a); err != nil {
		return notifier.Address{}, fmt.Errorf("decode the address: %w", err)
	}
	return a, nil
}

// addressOrZero returns the zero address if the stored one is unreadable.
func addressOrZero(stored string) notifier.Address {
	// Most addresses have no other field and no escapes. Decoding them would add a twentieth to the cost of an export.
	rest, isObject := strings.CutPrefix(stored, `{"value":"`)
	if value, isClosed := strings.CutSuffix(rest, `"}`); isObject && isClosed && !strings.ContainsAny(value, `"\`) {
		return notifier.Address{Value: value}
	}
	a, _ := decodeAddress(stored)
	return a
}
