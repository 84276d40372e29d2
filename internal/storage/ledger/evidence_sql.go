package ledger

// ResolvesUnknownSQL is an SQLite and Postgres predicate that is true if evidence row e
// resolves an unknown outcome: a late response, lookup or manual resolution that
// reports it as sent, or any receipt.
const ResolvesUnknownSQL = `(e.kind IN ('late', 'lookup', 'person') AND e.outcome = 'sent' OR e.kind LIKE 'receipt%')`

// dismissedSQL is true if evidence row e records a redrive, a resend or a manual resolution.
const dismissedSQL = `(e.kind IN ('redrive', 'resend', 'person'))`

// HandledSQL is an SQL predicate that is true if evidence row e means that an unknown
// outcome needs no more attention from an operator. It matches everything that
// ResolvesUnknownSQL does, plus redrives and "not sent" resolutions. The API still shows
// deliveries in those two cases as unknown, but the metrics exclude them.
const HandledSQL = `(` + ResolvesUnknownSQL + ` OR e.kind IN ('person', 'redrive'))`
