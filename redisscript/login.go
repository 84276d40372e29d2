package redisscript

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// Login holds the user and password that a client presents to the data servers. The login for sentinels cannot change.
type Login struct {
	// KeyPrefix is the prefix that the client's stores use for their keys. If it is not empty, Set also requires the
	// permission to write such keys.
	KeyPrefix string

	current atomic.Pointer[credentials]
}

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
	if err := l.tryLogin(ctx, o); err != nil {
		return fmt.Errorf("log in to Redis: %w", err)
	}
	l.current.Store(&credentials{o.Username, o.Password})
	return nil
}

func (l *Login) tryLogin(ctx context.Context, o *redis.UniversalOptions) error {
	trial := newClient(o)
	defer trial.Close()
	cluster, ok := trial.(*redis.ClusterClient)
	if !ok {
		return l.tryScript(ctx, trial, l.trialKey(0))
	}
	// Each server of a cluster has its own users.
	return cluster.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
		key, err := l.findTrialKey(ctx, cluster, c)
		if err == nil {
			err = l.tryScript(ctx, c, key)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.Options().Addr, err)
		}
		return nil
	})
}

func (l *Login) tryScript(ctx context.Context, server redis.Scripter, key string) error {
	if l.KeyPrefix == "" {
		return server.Eval(ctx, "return 1", nil).Err() // the ACL in deploy/redis.conf does not allow PING
	}
	err := server.Eval(ctx, "return redis.call('SET', KEYS[1], '', 'PX', 1000)", []string{key}).Err()
	if isOutOfMemory(err) {
		return nil // Redis checks permissions first, and a full server must not block a rotation
	}
	return err
}

func (l *Login) trialKey(n int) string { return fmt.Sprintf("{%s/%d}:login", l.KeyPrefix, n) }

// findTrialKey returns a key in one of the primary's hash slots.
func (l *Login) findTrialKey(ctx context.Context, cluster *redis.ClusterClient, primary *redis.Client) (string, error) {
	const maxKeys = 1 << 18 // enough to hit a single one of the 16,384 slots
	for n := range maxKeys {
		key := l.trialKey(n)
		owner, err := cluster.MasterForKey(ctx, key)
		if err != nil {
			return "", err
		}
		if owner.Options().Addr == primary.Options().Addr {
			return key, nil
		}
	}
	return "", errors.New("the primary no longer serves any hash slot")
}
