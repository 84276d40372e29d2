package postgres

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestRecentWrites_KeepsTheNewestForAWhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const server, nextServer = 1, 2
		var r recentWrites
		r.markChecked(server)
		for i := range 100 {
			r.record(writtenRow{suppression: strconv.Itoa(i)}, server)
		}
		time.Sleep(recentWriteKept)
		r.listUnchecked(server)
		writes, _ := r.listUnchecked(nextServer)
		if len(writes) != maxRecentWrites || writes[len(writes)-1].row.suppression != "99" {
			t.Errorf("got %v, want the last %d writes", writes, maxRecentWrites)
		}

		time.Sleep(time.Second)
		r.listUnchecked(server)
		if writes, _ := r.listUnchecked(nextServer); len(writes) > 0 {
			t.Errorf("got %v, want the old writes forgotten", writes)
		}
	})
}
