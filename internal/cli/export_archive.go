package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/cli/archive"
	"github.com/notifier/notifier/internal/text/phrase"
)

// exportArchive appends the deliveries that have changed since its last run to a directory.
func (c *client) exportArchive(ctx context.Context, p *process, dir string) error {
	fetch := func(ctx context.Context, since time.Time, cursor string) ([]byte, error) {
		q := url.Values{"since": {since.UTC().Format(time.RFC3339Nano)}, "cursor": {cursor}}
		a, err := c.call(ctx, http.MethodGet, "/v1/changes?"+q.Encode(), nil, nil, 0)
		if err != nil {
			return nil, err
		}
		return a.Body, nil
	}
	var appended atomic.Int64
	done := p.showProgressFunc(time.Now(), func() string { return "export: " + phrase.Count(int(appended.Load()), "record") })
	result, err := archive.Run(ctx, dir, fetch, func(n int) { appended.Store(int64(n)) })
	done()
	if err != nil {
		return fmt.Errorf("archive to %s: %w", dir, err)
	}
	if result.Appended == 0 {
		fmt.Fprintln(p.stdout, "nothing to do: no delivery has changed since the last run")
	} else {
		fmt.Fprintf(p.stdout, "appended %s to %s\n", phrase.Count(result.Appended, "record"), result.File)
	}
	err = (&exportCounts{expired: result.Expired, damaged: result.Damaged}).checkContent()
	if result.Deleted {
		err = errors.Join(err, errors.New("the last run was longer ago than retention.records, so deliveries may be missing; run the command more often"))
	}
	if err != nil {
		return fmt.Errorf("%w; everything else is archived, and the next run continues from here", err)
	}
	return nil
}
