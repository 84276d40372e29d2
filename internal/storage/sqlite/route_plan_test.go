package sqlite

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestPlans_RoutesToAdvance(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var plan string
	err = queryEachRow(t.Context(), l.reads, "EXPLAIN QUERY PLAN "+routesToAdvanceSQL, func(scan func(...any) error) error {
		var id int
		var step string
		err := scan(&id, &id, &id, &step)
		plan += step + "\n"
		return err
	}, 0, 10, "[]")
	if err != nil || strings.Contains(plan, "SCAN route") || strings.Contains(plan, "TEMP B-TREE") || strings.Count(plan, "(priority=? AND due<?)") != 3 {
		t.Errorf("got error %v and a plan that scans or sorts the routes:\n%s", err, plan)
	}
}
