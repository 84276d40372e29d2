package demo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/reconcile"
	"github.com/notifier/notifier/internal/text/phrase"
)

type tableRow struct {
	typ   string
	order notifier.Order
	// These are counted in the ledger.
	intents, repeats, possiblyRepeated, possiblyLost int
	// These are counted in the provider log.
	requests, effects int
}

func (j *audit) countByType() []*tableRow {
	byType := map[string]*tableRow{}
	for _, n := range j.notifications {
		t := byType[n.Type]
		if t == nil {
			t = &tableRow{typ: n.Type, order: n.Order}
			byType[n.Type] = t
		}
		t.intents++
		t.repeats += n.Repeats
		row := reconcile.NewRow(n.Type, n.Order)
		row.Add(n, time.Time{})
		t.possiblyRepeated, t.possiblyLost = t.possiblyRepeated+row.PossiblyDuplicated.Total(), t.possiblyLost+row.PossiblyLost
	}
	for _, c := range j.all {
		t := byType[c.typ]
		t.requests += len(c.requests)
		t.effects += c.countEffects()
	}
	return slices.SortedFunc(maps.Values(byType), func(a, b *tableRow) int {
		return strings.Compare(string(a.order)+a.typ, string(b.order)+b.typ)
	})
}

func (s *printer) printTable(rows []*tableRow) {
	const (
		head = "%-13s %-11s %8s %8s %7s %8s %10s %8s"
		line = "%-13s %-11s %8d %8d %7d %8d %10d %8d"
	)
	s.printf("")
	s.printf(head, "", "", "", "provider", "API", "messages", "possibly", "possibly")
	s.printf(head, "type", "order", "accepted", "requests", "replays", "arrived", "duplicated", "lost")
	for _, t := range rows {
		s.printf(line, t.typ, t.order, t.intents, t.requests, t.repeats, t.effects, t.possiblyRepeated, t.possiblyLost)
	}
	s.printf(`"Possibly" means that notifier got no response, so only the provider knows.`)
}

// ruleMargin is the width of the columns before a guarantee's text.
const ruleMargin = 28

// printAndCheckGuarantees prints the summary table and the results of the checks. It returns the first
// violation as a *Contradiction.
func (d *demo) printAndCheckGuarantees(ctx context.Context, listAll bool) error {
	j, err := d.loadAudit(ctx)
	if err != nil {
		return err
	}
	d.out.printTable(j.countByType())
	d.out.printf("\nChecked against the providers' own logs:")
	var first string
	unlisted := 0
	for _, r := range j.runChecks() {
		if len(r.violations) == 0 && strings.HasPrefix(r.of, "0 ") {
			continue // no scene exercised this guarantee
		}
		if len(r.violations) == 0 && !r.guarantee && !listAll {
			unlisted++
			continue
		}
		mark := "ok    "
		if len(r.violations) > 0 {
			mark = "FAILED"
			if first == "" {
				first = fmt.Sprintf("%s, but %s", r.rule, r.violations[0])
			}
		}
		d.out.printf("  %s %17s  %s", mark, r.of, r.rule)
		for _, b := range truncateList(r.violations) {
			d.out.printIndented(ruleMargin, b)
		}
	}
	if unlisted > 0 {
		d.out.printf("  ok     %17s  to list them and see every scene, add -all", phrase.Count(unlisted, "more check"))
	}
	if first != "" {
		return &Contradiction{first}
	}
	if d.out.err != nil {
		return fmt.Errorf("write output: %w", d.out.err)
	}
	return nil
}
