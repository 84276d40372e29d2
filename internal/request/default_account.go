package request

import (
	"maps"
	"slices"
)

// DefaultAccount returns the account for policies that name none: the only one of a channel that is
// not a backup. It returns "" if there are several. backupOf has an entry for each of the channel's
// accounts, whose value is the name of its backup or "".
func DefaultAccount(backupOf map[string]string) string {
	primaries := maps.Clone(backupOf)
	for name, backup := range backupOf {
		if backup != name {
			delete(primaries, backup)
		}
	}
	if names := slices.Collect(maps.Keys(primaries)); len(names) == 1 {
		return names[0]
	}
	return ""
}
