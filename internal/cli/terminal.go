package cli

import (
	"fmt"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// terminalControl matches the characters that JSON allows in a string, although a terminal executes them or lets them
// reorder the rest of a line: DEL, the C1 controls, and the bidirectional embeddings, overrides and isolates. Joiners and
// direction marks are part of ordinary text.
var terminalControl = lazyregexp.New(`[\x{7f}-\x{9f}\x{202a}-\x{202e}\x{2066}-\x{2069}]`)

// escapeControls replaces each terminalControl with a \u escape, which does not change the value of a JSON document.
func escapeControls(s string) string {
	return terminalControl.ReplaceAllStringFunc(s, func(c string) string { return fmt.Sprintf(`\u%04x`, []rune(c)[0]) })
}
