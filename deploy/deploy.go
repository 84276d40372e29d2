// Package deploy holds the files for deploying notifier. Only the SQL that must match the
// ledger's schema is embedded in the binary.
package deploy

import _ "embed"

//go:embed roles.sql
var roles string

// Roles returns the script that grants the ledger's database roles their privileges.
func Roles() string { return roles }
