package ledger

// Ledger groups the core operations of both ledgers. The engine needs more, and lists them all in
// internal/engine/store.
type Ledger interface {
	Accepter
	Leaser
	ResultWriter
	Sweeper
	Pauser
	Suppressor
	Finder
	Receipts
	Reader
	Prober
}
