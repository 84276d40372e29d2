package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// hiddenTablesSQL lists the ledger's tables that have row-level security, but no policy that lets the current role
// read. It does not evaluate a policy's condition. The role 0 is PUBLIC.
const hiddenTablesSQL = nodeTablesSQL + `
	SELECT array(SELECT name FROM tables WHERE row_security_active(to_regclass(name)) AND NOT EXISTS (
			SELECT FROM pg_policy, unnest(polroles) grantee
			WHERE polrelid = to_regclass(name) AND polpermissive AND polcmd IN ('*', 'r') AND polqual IS NOT NULL
				AND (grantee = 0 OR pg_has_role(grantee, 'USAGE')))
		ORDER BY name)`

const rowSecurityAdvice = "run ALTER TABLE … DISABLE ROW LEVEL SECURITY, or create a policy that gives the nodes' role every row"

// readHiddenTables returns the tables that look empty because of row-level security. It returns none if the role may not
// read the catalog.
func readHiddenTables(ctx context.Context, db querier) ([]string, error) {
	var hidden []string
	err := db.QueryRow(ctx, hiddenTablesSQL).Scan(&hidden)
	if err != nil && sqlState(err) != permissionDenied {
		return nil, fmt.Errorf("check row-level security: %w", err)
	}
	return hidden, nil
}

// checkStartupTablesVisible explains a start that would otherwise fail as if a migration or an import were unfinished.
func checkStartupTablesVisible(ctx context.Context, db querier) error {
	hidden, _ := readHiddenTables(ctx, db) // a failed diagnosis must not prevent a start
	for _, table := range []string{"schema_version", "meta", "link_secret"} {
		if slices.Contains(hidden, table) {
			return fmt.Errorf("%w: row-level security hides every row of %s: %s", ErrSchema, strings.Join(hidden, ", "), rowSecurityAdvice)
		}
	}
	return nil
}
