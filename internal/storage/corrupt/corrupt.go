// Package corrupt distinguishes stored data that is damaged from data in an unknown format. No node can ever send a
// delivery with damaged data, whereas a node of another release may be able to read an unknown format.
package corrupt

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/notifier/notifier"
)

// Err is wrapped by errors about damaged data.
var Err = errors.New("the stored data is corrupt")

// Wrap marks err as caused by damaged data.
func Wrap(err error) error { return fmt.Errorf("%w: %w", Err, err) }

// DecodeJSON is like json.Unmarshal, but its error wraps Err if data is not JSON.
func DecodeJSON(data []byte, v any) error {
	err := json.Unmarshal(data, v)
	if _, ok := err.(*json.SyntaxError); ok {
		return Wrap(err)
	}
	return err
}

// unknownHop marks the placeholder for damaged terms. The delivery may belong to a route, which then treats it as its
// last hop and continues with the others.
const unknownHop = math.MaxInt16

// DecodeTerms decodes stored terms. If they are damaged, it returns a placeholder, with which the delivery can still be
// leased, ended and listed. The placeholder hides the content, which may be secret.
func DecodeTerms(data []byte) (t notifier.Terms, err error) {
	if err = DecodeJSON(data, &t); errors.Is(err, Err) {
		return notifier.Terms{Lease: time.Minute, Secret: true, Hop: unknownHop}, nil
	}
	return t, err
}

// CheckTerms returns an error if t is the placeholder for damaged terms.
func CheckTerms(t *notifier.Terms) error {
	if t.Hop == unknownHop {
		return fmt.Errorf("decode the policy settings: %w", Err)
	}
	return nil
}

// TermsCache decodes each distinct encoding of terms once.
type TermsCache map[string]notifier.Terms

// Decode is like DecodeTerms, but returns the zero value instead of an error, so that one row cannot end a scan.
func (c TermsCache) Decode(data string) notifier.Terms {
	t, ok := c[data]
	if !ok {
		t, _ = DecodeTerms([]byte(data))
		c[data] = t
	}
	return t
}
