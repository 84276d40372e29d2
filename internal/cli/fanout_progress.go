package cli

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/notifier/notifier/internal/text/phrase"
)

// progressBar is a reader that shows on a terminal how much of its source has been read.
type progressBar struct {
	source io.Reader
	size   int64 // zero if unknown
	read   atomic.Int64
	shown  string
}

func (b *progressBar) Read(p []byte) (int, error) {
	n, err := b.source.Read(p)
	b.read.Add(int64(n))
	return n, err
}

func (b *progressBar) draw(p *process, s *uploadSummary) {
	if !p.interactive {
		return
	}
	if b.shown = phrase.Count(s.rows(), "row"); b.size > 0 {
		percent := int(min(99, 100*b.read.Load()/b.size))
		b.shown = fmt.Sprintf("[%-25s] %2d%%  %s", strings.Repeat("=", percent/4), percent, b.shown)
	}
	fmt.Fprint(p.stderr, "\r"+b.shown)
}

func (b *progressBar) erase(p *process) {
	if b.shown != "" {
		fmt.Fprintf(p.stderr, "\r%*s\r", len(b.shown), "")
		b.shown = ""
	}
}
