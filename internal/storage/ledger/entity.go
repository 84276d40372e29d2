package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/notifier/notifier"
)

// EntityVersion is a notification and its version.
type EntityVersion struct {
	Version int64
	ID      notifier.ID
}

// The column entity.replaced lists the notifications that most recently lost against another version, last one first.
// Each entry is a big-endian version and an ID.
const (
	replacedEntryBytes = 8 + len(notifier.ID{})
	// MaxReplacedBytes limits that column, because entities are never deleted.
	MaxReplacedBytes = 10 * replacedEntryBytes
)

// AddReplaced returns the value of entity.replaced after v has lost against another version.
func AddReplaced(stored []byte, v EntityVersion) []byte {
	all := slices.Concat(binary.BigEndian.AppendUint64(nil, uint64(v.Version)), v.ID[:], stored)
	return all[:min(len(all), MaxReplacedBytes)]
}

// EntityVersions returns an entity's newest version, followed by those in its column replaced from the highest down.
func EntityVersions(newest EntityVersion, replaced []byte) []EntityVersion {
	all := []EntityVersion{newest}
	for ; len(replaced) >= replacedEntryBytes; replaced = replaced[replacedEntryBytes:] {
		all = append(all, EntityVersion{Version: int64(binary.BigEndian.Uint64(replaced)), ID: notifier.ID(replaced[8:])})
	}
	slices.SortStableFunc(all, func(a, b EntityVersion) int { return cmp.Compare(b.Version, a.Version) })
	return all
}
