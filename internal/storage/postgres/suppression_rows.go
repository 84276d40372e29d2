package postgres

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
)

// newSuppressionColumns lists the arrays of suppressionColumnArrays.args.
const newSuppressionColumns = `id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, account, sender, list, topic,
	nid, ordinal, refusal, spares_codes, since`

// suppressionArraysSQL defines x from suppressionColumnArrays.args with one leading argument.
const suppressionArraysSQL = `unnest($2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[], $9::text[], $10::text[],
	$11::text[], $12::text[], $13::text[], $14::text[], $15::text[], $16::uuid[], $17::int[], $18::bool[], $19::bool[], $20::timestamptz[])
	AS x(` + newSuppressionColumns + `)`

// insertSuppressionsSQL has WITH queries that insert the rows of x, which may contain an address twice. It inserts in key order, so that
// concurrent statements cannot deadlock.
const insertSuppressionsSQL = `p AS (INSERT INTO suppression AS s (` + newSuppressionColumns + `, at)
	SELECT DISTINCT ON (subject, channel, type, cause)
		id, tenant, subject, address, recipient, channel, type, cause, evidence, placed_by, account, sender, list, topic,
		nid, ordinal, refusal, spares_codes, coalesce(since, ` + sqlNow + `), ` + sqlNow + `
	FROM x ORDER BY subject, channel, type, cause, x.since DESC` + onSuppressionConflictSQL + ` RETURNING s.*),
	` + journalSuppressionsSQL

// suppressSQL needs a query of the stored rows p.
const suppressSQL = `WITH x AS (SELECT * FROM ` + suppressionArraysSQL + `), ` + insertSuppressionsSQL + ` `

// completeSuppressionsSQL inserts the suppressions of those completions that were not fenced. The first array has the
// position of each one's completion in the statement's other arrays, from 1.
const completeSuppressionsSQL = `,
	x AS (SELECT * FROM unnest($17::int[], $18::text[], $19::text[], $20::text[], $21::text[], $22::text[], $23::text[], $24::text[], $25::text[],
			$26::text[], $27::text[], $28::text[], $29::text[], $30::text[], $31::text[], $32::uuid[], $33::int[], $34::bool[], $35::bool[], $36::timestamptz[])
		AS x(place, ` + newSuppressionColumns + `)
		WHERE (($3::uuid[])[place], ($4::int[])[place], ($5::bigint[])[place]) IN (SELECT nid, ordinal, fence FROM d)),
	` + insertSuppressionsSQL

type suppressionColumnArrays struct {
	words                [14][]string
	nid                  []pgtype.UUID
	ordinal              []int32
	refusal, sparesCodes []bool
	since                []*time.Time
}

func (p *suppressionColumnArrays) add(id string, s *notifier.Suppression) {
	o := &s.Origin
	for i, word := range []string{id, s.Tenant, s.Subject(), s.Address.Value, s.Recipient, string(s.Channel), s.Type, string(s.Cause),
		s.Evidence, s.By, o.Account, o.Sender, o.List, o.Topic} {
		p.words[i] = append(p.words[i], sanitizeText(word))
	}
	p.nid = append(p.nid, pgtype.UUID{Bytes: o.Delivery.Notification, Valid: !o.Delivery.Notification.IsZero()})
	p.ordinal = append(p.ordinal, int32(o.Delivery.Ordinal))
	p.refusal = append(p.refusal, o.Refusal)
	p.sparesCodes = append(p.sparesCodes, o.SparesCodes)
	p.since = append(p.since, zeroToNull(s.Since))
}

// args returns the leading arguments, followed by an array for each of newSuppressionColumns.
func (p *suppressionColumnArrays) args(leading ...any) []any {
	for _, column := range p.words {
		leading = append(leading, column)
	}
	return append(leading, p.nid, p.ordinal, p.refusal, p.sparesCodes, p.since)
}
