package sqlite

import (
	"context"

	"github.com/notifier/notifier/internal/storage/ledger"
)

// AddEvidenceMany stores evidence about attempts whose outcome is already recorded. It is
// idempotent.
func (l *Ledger) AddEvidenceMany(ctx context.Context, owner ledger.Owner, evidence []ledger.Evidence) error {
	_, err := writeEach(ctx, l, l.ops, owner, evidence, (*writer).insertEvidence, func(e *ledger.Evidence) string { return "store evidence for " + e.ID.String() })
	return err
}

// AddEvidence is like AddEvidenceMany for one record, and reports whether it was new.
func (l *Ledger) AddEvidence(ctx context.Context, owner ledger.Owner, e ledger.Evidence) (added bool, err error) {
	return writeValue(ctx, l, "store evidence", func(w *writer) (bool, error) { return w.insertEvidence(owner, &e) })
}

func (w *writer) insertEvidence(owner ledger.Owner, e *ledger.Evidence) (added bool, err error) {
	const erased = `(SELECT recipient = '' FROM notification WHERE n = ` + itsNumber + `)`
	const insert = `INSERT INTO evidence (nid, ordinal, fence, owner, kind, outcome, reason, provider_status, provider_id, started_at, at, cause)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, iif(` + erased + `, '', ?8), iif(instr(?9, '://') AND ` + erased + `, '', ?9), ?10, ?11, ?12)
		ON CONFLICT DO NOTHING`
	n, err := w.exec(insert, e.ID.Notification[:], int64(e.ID.Ordinal), e.Fence, string(owner), string(e.Kind),
		e.Attempt.Outcome.String(), string(e.Attempt.Reason), e.Attempt.ProviderStatus, e.Attempt.ProviderID,
		toMicros(e.Attempt.StartedAt), toMicros(w.now), string(e.Cause))
	return n > 0, err
}
