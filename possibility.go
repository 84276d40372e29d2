package notifier

// Possibility is a duplicate or a loss that the record of a finished delivery cannot rule out. A delivery has both if
// several of its attempts may have arrived, and none was confirmed.
type Possibility string

const (
	// PossiblyDuplicated means that the recipient may have the message more than once, because of a retry, a fallback or
	// a redrive.
	PossiblyDuplicated Possibility = "duplicated"
	// PossiblyLost means that no attempt was confirmed, but one may have arrived.
	PossiblyLost Possibility = "lost"
)

// AllPossibilities returns every Possibility.
func AllPossibilities() []Possibility { return []Possibility{PossiblyDuplicated, PossiblyLost} }
