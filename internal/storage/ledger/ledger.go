package ledger

// Ledger groups the core operations of ledger/sqlite and ledger/postgres. The engine needs more, and lists them all in
// internal/engine/store.
type Ledger interface {
	Accepter
	Leaser
	Settler
	Sweeper
	Pauser
	Suppressor
	Finder
	Receipts
	Reader
	Prober
}
