package job

import "errors"

// The names of the jobs that both ledgers have.
const (
	PauseRelease        = "release of paused deliveries"
	KeyDeletion         = "idempotency key deletion"
	SecretErasure       = "secret erasure"
	DictionaryDeletion  = "dictionary deletion"
	Indexing            = "search indexing"
	RecordRetention     = "record retention"
	IndexRetention      = "search index retention"
	StatisticsRetention = "statistics retention"
)

// ErrSlowQueue marks a sweep that timed out on a ledger that otherwise works. It does not stop a node from starting.
var ErrSlowQueue = errors.New("the queue is slow to scan; look for a long transaction")
