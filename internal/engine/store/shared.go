package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Shared has the methods that only Postgres has, because several nodes share it over a network.
//
// [New] ignores all of them if one is missing. A type that wraps Postgres must therefore embed Shared as well as
// [Database].
type Shared interface {
	ledger.Marker
	SendSampler
	// TimedLanes is like Lanes but also returns the ledger's current time.
	TimedLanes(ctx context.Context) (lanes map[notifier.Lane]time.Time, now time.Time, err error)
	// ReadClock returns the ledger's time without listing the lanes, which can time out.
	ReadClock(ctx context.Context) (time.Time, error)
	// SpentWithoutLeases is like Spent, but omits send_first deliveries whose lease is still valid, because they may
	// never make a call.
	SpentWithoutLeases(ctx context.Context, since time.Time, yield func(ledger.Spent) error) error
	// MissingGrants returns the required privileges that the database role lacks.
	MissingGrants(ctx context.Context) ([]string, error)
}

// SendSampler shows whether other processes send through an account.
type SendSampler interface {
	// SentByOthers returns, by "channel.account", when a process other than self last began a call that sent its message.
	// It can miss sends. If checkRedis is true, withRedis covers the deliveries that cannot be sent without Redis.
	SentByOthers(ctx context.Context, self ledger.Owner, accounts []string, since time.Time, checkRedis bool) (sent, withRedis map[string]time.Time, err error)
}
