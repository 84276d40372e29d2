// Package redisjournal stores a Postgres ledger's journal in three Redis streams, in the cluster slot of the ledger's mark.
//
// It has its own script runner, so a journal that Redis refuses is no outage of the claims and caps.
package redisjournal

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/redisscript"
)

var (
	//go:embed prelude.lua
	prelude string
	//go:embed append.lua
	appendSource string
	//go:embed delete.lua
	deleteSource string
	//go:embed head.lua
	headSource string
	//go:embed beat.lua
	beatSource string

	appendScript = redisscript.Named("redisjournal/append.lua", prelude+appendSource)
	deleteScript = redisscript.Named("redisjournal/delete.lua", prelude+deleteSource)
	headScript   = redisscript.Named("redisjournal/head.lua", prelude+headSource)
	beatScript   = redisscript.Named("redisjournal/beat.lua", prelude+beatSource)
	rangeCommand = redisscript.Command("xrange")
)

// readPage is the number of entries that Read requests at a time.
const readPage = 200

// New returns the journals of a ledger. If maxSize is zero, the limit follows the server's memory. claims is the
// runner of the claims, whose pipelines also carry the permits.
func New(client redis.UniversalClient, claims *redisscript.Runner, ledgerID string, maxSize int64) journal.Store {
	run := redisscript.NewRunner(client)
	limits := &sizeLimits{client: client, configured: maxSize}
	return func(name string) journal.Log {
		head := strings.TrimSuffix("{"+ledgerID+"}:journal/"+name, "/")
		l := &log{run: run, claims: claims, limits: limits, kept: journal.ChoicesKept, keys: []string{head}}
		for _, part := range []journal.Part{journal.PartSends, journal.PartChoices, journal.PartUnstored} {
			l.keys = append(l.keys, l.stream(part))
		}
		return l
	}
}

// log implements journal.Log.
type log struct {
	// run is separate from claims, so that a journal that Redis refuses does not count as an outage.
	run, claims *redisscript.Runner
	limits      *sizeLimits
	// kept is how long the keys outlast the last heartbeat.
	kept time.Duration
	// keys is KEYS in prelude.lua.
	keys []string
}

func (l *log) stream(part journal.Part) string { return l.keys[0] + ":" + string(part) }

// call runs a script, and classifies its error.
func (l *log) call(ctx context.Context, s *redisscript.Script, keys []string, args ...any) (any, error) {
	reply, err := l.run.Run(ctx, s, keys, args...)
	switch {
	case err == nil:
		return reply, nil
	case errors.Is(err, redisscript.ErrRefused):
		return nil, fmt.Errorf("%w (compare the Redis user's permissions with deploy/redis.conf)", err)
	}
	return nil, fmt.Errorf("%w: %w", journal.ErrUnreachable, err)
}

// callForNumbers runs a script that returns a list with one number for each target.
func (l *log) callForNumbers(ctx context.Context, s *redisscript.Script, targets []*journal.Position, args ...any) error {
	reply, err := l.call(ctx, s, l.keys, args...)
	if err != nil {
		return err
	}
	list, _ := reply.([]any)
	if len(list) != len(targets) {
		return fmt.Errorf("unexpected Redis reply %v", reply)
	}
	for i, target := range targets {
		n, _ := list[i].(int64)
		*target = journal.Position(n)
	}
	return nil
}

func (l *log) Append(ctx context.Context, part journal.Part, data []byte) (journal.Position, error) {
	var limit int64
	if part == journal.PartUnstored {
		limit = journal.MaxUnstored(l.limits.maxSize())
	}
	args := []any{string(part), data, limit}
	if part == journal.PartSends {
		// A round trip of its own would add 3% to the CPU time of a claim_first message.
		if at, ok := l.claims.Try(ctx, appendScript, []redisscript.Call{{Keys: l.keys, Args: args}})[0].(int64); ok {
			return journal.Position(at), nil
		}
	}
	reply, err := l.call(ctx, appendScript, l.keys, args...)
	at, _ := reply.(int64)
	if err == nil && at == 0 {
		err = journal.ErrFull
	}
	return journal.Position(at), err
}

func (l *log) Read(ctx context.Context, part journal.Part, after journal.Position, yield func(journal.Position, []byte) error) error {
	for {
		reply, err := l.call(ctx, rangeCommand, []string{l.stream(part)}, int64(after+1), "+", "count", readPage)
		if err != nil {
			return err
		}
		page, _ := reply.([]any)
		for _, entry := range page {
			var data string
			if after, data, err = parseEntry(entry); err != nil {
				return err
			}
			if err := yield(after, []byte(data)); err != nil {
				return err
			}
		}
		if len(page) < readPage {
			return nil
		}
	}
}

// parseEntry parses an element of the reply to XRANGE, which is [ID, [field, value]].
func parseEntry(entry any) (at journal.Position, data string, err error) {
	if pair, _ := entry.([]any); len(pair) == 2 {
		id, _ := pair[0].(string)
		position, err := strconv.ParseInt(strings.TrimSuffix(id, "-0"), 10, 64)
		if fields, _ := pair[1].([]any); err == nil && len(fields) == 2 {
			data, _ = fields[1].(string)
			return journal.Position(position), data, nil
		}
	}
	return 0, "", errors.New("a stream of the journal has an entry of another program")
}

func (l *log) DeleteUnstored(ctx context.Context, at journal.Position) error {
	_, err := l.call(ctx, deleteScript, l.keys, int64(at))
	return err
}

func (l *log) Head(ctx context.Context) (h journal.Head, err error) {
	var now journal.Position
	err = l.callForNumbers(ctx, headScript, []*journal.Position{&h.Start, &h.Last, &h.Beat, &now})
	h.Now = now.Time()
	return h, err
}

func (l *log) Beat(ctx context.Context, _ journal.Position) (previous, now journal.Position, err error) {
	var size journal.Position
	err = l.callForNumbers(ctx, beatScript, []*journal.Position{&previous, &now, &size},
		l.limits.current(ctx, l.keys[0]), journal.SendsKept.Microseconds(), journal.ChoicesKept.Microseconds(), l.kept.Milliseconds())
	if err == nil {
		l.limits.recordSize(int64(size))
	}
	return previous, now, err
}

// Check uses every command of the journal on keys of its own, which expire at once. It returns an error that matches
// journal.ErrUnreachable if it cannot even read such keys, which proves nothing about the journal.
func Check(ctx context.Context, client redis.UniversalClient) error {
	l := New(client, redisscript.NewRunner(client), "check", 1)("").(*log)
	l.kept = time.Millisecond
	if _, err := l.run.Run(ctx, redisscript.Command("hgetall"), l.keys[:1]); err != nil {
		return fmt.Errorf("%w: %w", journal.ErrUnreachable, err)
	}
	// A check that fails before its heartbeat sets no expiry.
	defer func() { _, _ = l.run.Run(ctx, redisscript.Command("del"), l.keys) }()
	if _, err := l.Head(ctx); err != nil {
		return err
	}
	if _, err := l.Append(ctx, journal.PartSends, nil); err != nil {
		return err
	}
	_, _, err := l.Beat(ctx, 0) // trims the entry
	if err == nil {
		_, err = l.call(ctx, redisscript.Command("xdel"), l.keys[3:], "0-1")
	}
	return err
}
