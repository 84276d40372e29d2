package filecache

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
)

type fakeLoader struct {
	files []notifier.Attachment
	err   error
	loads int
}

func (l *fakeLoader) Attachments(context.Context, notifier.ID) ([]notifier.Attachment, error) {
	l.loads++
	return l.files, l.err
}

func TestCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fit = capacity / notifier.MaxAttachmentBytes
		l := &fakeLoader{err: errors.New("unavailable")}
		c := New(l)
		open := func(id byte, want error) {
			t.Helper()
			if _, err := c.Open(t.Context(), notifier.ID{id}); !errors.Is(err, want) {
				t.Fatalf("Open(%d) = %v, want %v", id, err, want)
			}
		}
		open(0, l.err) // a failed load is not cached and releases its capacity
		*l = fakeLoader{files: []notifier.Attachment{{Content: make([]byte, notifier.MaxAttachmentBytes)}}}
		for id := range byte(fit) {
			open(id, nil)
		}
		if open(0, nil); l.loads != fit {
			t.Errorf("got %d loads for %d notifications", l.loads, fit)
		}
		c.Release(notifier.ID{0})
		open(fit, ErrFull)
		c.Release(notifier.ID{0})
		open(fit, nil)
	})
}
