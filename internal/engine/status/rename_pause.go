package status

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/notifier/notifier"
)

// RenamePause returns the pause of a new type that may be a renamed one, without a declaration in renamed_from. removed
// lists its possible former names.
//
// The pause is recognized by its ID, because older nodes and clients would not know a new cause. The ID depends only on
// the type, and pauses are never deleted, so a type is paused only once.
func RenamePause(typ string, removed []string) notifier.Pause {
	return notifier.Pause{
		ID: renamePauseID(typ), Type: typ, Cause: notifier.PauseOperator, By: "notifier",
		Why: fmt.Sprintf("if %s replaces %s, add the former name to renamed_from in its policy and reload every node, "+
			"or people who unsubscribed will get it again; then resume", typ, strings.Join(removed, " or ")),
	}
}

// IsRenamePause reports whether p is a result of RenamePause.
func IsRenamePause(p notifier.Pause) bool { return p.ID == renamePauseID(p.Type) }

func renamePauseID(typ string) string {
	digest := sha256.Sum256([]byte("successor " + typ))
	return notifier.PauseID(notifier.ID(digest[:16]))
}
