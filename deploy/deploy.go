// Package deploy holds the files for deploying notifier. Only the SQL that must match the
// ledger's schema is embedded in the binary.
package deploy

import _ "embed"

// Helm reads only files inside a chart, so the chart has a copy.
//go:generate cp roles.sql helm/notifier/roles.sql

//go:embed roles.sql
var roles string

// Roles returns the script that grants the ledger's database roles their privileges.
func Roles() string { return roles }
