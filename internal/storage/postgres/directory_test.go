package postgres

import (
	"testing"
	"time"
)

func TestReliableDirectoryEnd(t *testing.T) {
	t.Parallel()
	written := time.Now()
	end := written.Add(-lateCommit).UnixMilli()
	for name, c := range map[string]struct {
		now      time.Time
		reliable bool
	}{
		"within the tolerance":            {written.Add(-2 * time.Second), true},
		"set back":                        {written.Add(-time.Hour), false},
		"first run after a short overlap": {time.UnixMilli(end).Add(directoryEvery), false},
	} {
		if got := reliableDirectoryEnd(end, c.now) == end; got != c.reliable {
			t.Errorf("%s: got reliable=%t", name, got)
		}
	}
}
