package job

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var errFailed = errors.New("failed")

func TestRun_Schedule(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		job  Job
		more bool
		err  error
		want []int // the start of each run, in seconds; a run takes one
	}{
		"caught up":            {job: Job{Interval: time.Minute}, want: []int{0, 60, 120}},
		"delayed":              {job: Job{Interval: time.Minute, Delay: 7 * time.Second}, want: []int{7, 67}},
		"backlog":              {job: Job{Interval: time.Minute}, more: true, want: []int{0, 1, 2}},
		"paced backlog":        {job: Job{Interval: time.Minute, Paced: true}, more: true, want: []int{0, 2, 4}},
		"failing":              {job: Job{Interval: time.Hour}, more: true, err: errFailed, want: []int{0, 6, 17, 38}},
		"frequent and failing": {job: Job{Interval: time.Second}, err: errFailed, want: []int{0, 2, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var got []int
				began := time.Now()
				c.job.Run = func(context.Context) (bool, error) {
					got = append(got, int(time.Since(began).Seconds()))
					if len(got) == len(c.want) {
						cancel()
					}
					<-time.After(time.Second)
					return c.more, c.err
				}
				hanging := Job{Name: "hanging", Interval: time.Second, Run: func(ctx context.Context) (bool, error) {
					<-ctx.Done()
					return false, ctx.Err()
				}}
				results := map[string]error{c.job.Name: c.err, hanging.Name: context.DeadlineExceeded}
				Run(ctx, func(j Job, err error) {
					if !errors.Is(err, results[j.Name]) {
						t.Errorf("job %q reported %v, want %v", j.Name, err, results[j.Name])
					}
				}, hanging, c.job)
				if !slices.Equal(got, c.want) {
					t.Errorf("got runs at %v, want %v", got, c.want)
				}
			})
		})
	}
}
