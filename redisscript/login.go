package redisscript

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// Login holds the user and password that a client presents to the data servers. The login for sentinels cannot change.
type Login struct{ current atomic.Pointer[credentials] }

type credentials struct{ user, password string }

// OpenWithLogin is like Open, and also returns the client's Login, so that the caller can rotate it.
func OpenWithLogin(rawURL string) (redis.UniversalClient, *Login, error) {
	o, err := parseOptions(rawURL)
	if err != nil {
		return nil, nil, fmt.Errorf("redis URL: %w", err)
	}
	l := &Login{}
	l.current.Store(&credentials{o.Username, o.Password})
	// StreamingCredentialsProvider would also update open connections, but the Sentinel client does not support it.
	o.CredentialsProvider = func() (user, password string) {
		c := l.current.Load()
		return c.user, c.password
	}
	return newClient(o), l, nil
}

// Set switches to the user and password in rawURL, which must otherwise equal the client's URL. It changes nothing
// unless they can run a script on every primary. Open connections keep their user, until deleting that user closes them.
func (l *Login) Set(ctx context.Context, rawURL string) error {
	o, err := parseOptions(rawURL)
	if err != nil {
		return fmt.Errorf("redis URL: %w", err)
	}
	if err := tryLogin(ctx, o); err != nil {
		return fmt.Errorf("log in to Redis: %w", err)
	}
	l.current.Store(&credentials{o.Username, o.Password})
	return nil
}

func tryLogin(ctx context.Context, o *redis.UniversalOptions) error {
	const script = "return 1" // the ACL in deploy/redis.conf does not allow PING
	trial := newClient(o)
	defer trial.Close()
	cluster, ok := trial.(*redis.ClusterClient)
	if !ok {
		return trial.Eval(ctx, script, nil).Err()
	}
	// Each server of a cluster has its own users.
	return cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
		if err := c.Eval(ctx, script, nil).Err(); err != nil {
			return fmt.Errorf("%s: %w", c.Options().Addr, err)
		}
		return nil
	})
}
