package servertest

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// Redis is a private redis-server with an append-only file, no snapshots and no eviction.
type Redis struct {
	tb   testing.TB
	port *port
	data string
	proc *process

	client func() *redis.Client
}

// NewRedis starts a server for a test. Arguments such as "--maxmemory", "1mb" override the defaults.
func NewRedis(tb testing.TB, args ...string) *Redis {
	tb.Helper()
	Program(tb, "redis-server")
	r, err := StartRedis(args...)
	if err != nil {
		tb.Fatal(err)
	}
	r.tb = tb
	tb.Cleanup(func() { _ = r.Stop() })
	return r
}

// StartRedis is like NewRedis, for use outside tests.
func StartRedis(args ...string) (*Redis, error) {
	var r *Redis
	err := onFreePort(func(p *port) error {
		var err error
		r, err = startRedisOn("redis", p, args...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

func startRedisOn(name string, p *port, args ...string) (*Redis, error) {
	r, err := prepareRedis(name, p, args...)
	if err != nil {
		return nil, err
	}
	if err := r.proc.start(); err != nil {
		_ = r.Stop()
		return nil, err
	}
	return r, nil
}

// prepareRedis creates a server's directory and command line.
func prepareRedis(name string, p *port, args ...string) (*Redis, error) {
	binary, err := findProgram("redis-server")
	if err != nil {
		return nil, err
	}
	dir, err := newServerDir(name)
	if err != nil {
		return nil, err
	}
	r := &Redis{port: p, data: filepath.Join(dir, "data")}
	if err := os.Mkdir(r.data, 0o700); err != nil {
		return nil, err
	}
	r.client = sync.OnceValue(func() *redis.Client { return newRedisClient(p.addr()) })
	// With "appendfsync no", every write reaches the file before its reply. With "everysec", Redis
	// postpones writes while the disk is slow, and a kill would lose them.
	r.proc = &process{
		name: name, binary: binary, dir: dir,
		args: append([]string{
			"--bind", "127.0.0.1", "--port", strconv.Itoa(p.number), "--dir", r.data,
			"--appendonly", "yes", "--appendfsync", "no", "--save", "", "--maxmemory-policy", "noeviction",
			"--loglevel", "notice",
		}, args...),
		ready: r.checkReady,
	}
	return r, nil
}

// newRedisClient returns a client that does not retry dials, because tests stop and restart servers.
func newRedisClient(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr:                     addr,
		DialerRetries:            1,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
}

// checkReady verifies that the server accepts commands and is not another server on the same port.
func (r *Redis) checkReady(ctx context.Context, pid int) error {
	return checkRedisReady(ctx, r.Addr(), pid)
}

func checkRedisReady(ctx context.Context, addr string, pid int) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err // dialing first keeps go-redis from logging the failure
	}
	_ = conn.Close()
	c := newRedisClient(addr)
	defer c.Close()
	if err := c.Ping(ctx).Err(); err != nil {
		return err
	}
	info, err := c.Info(ctx, "server").Result()
	if err != nil {
		return err
	}
	if !strings.Contains(info, fmt.Sprintf("process_id:%d\r\n", pid)) {
		return errAddressInUse
	}
	return nil
}

// Addr returns the server's host and port.
func (r *Redis) Addr() string { return r.port.addr() }

// URL returns the server's redis:// URL.
func (r *Redis) URL() string { return "redis://" + r.Addr() + "/0" }

// Client returns a client for inspecting the server. Stop closes it.
func (r *Redis) Client() *redis.Client { return r.client() }

// Pid returns the server's process ID, or 0 if it is not running.
func (r *Redis) Pid() int { return r.proc.pid() }

// Kill sends SIGKILL to the server and waits for it to exit.
func (r *Redis) Kill() error { return reportError(r.tb, r.proc.stop(syscall.SIGKILL)) }

// Pause freezes the server until Resume. Its connections stay open but get no replies.
func (r *Redis) Pause() error { return reportError(r.tb, r.proc.pause()) }

// Resume continues a paused server.
func (r *Redis) Resume() error { return reportError(r.tb, r.proc.resume()) }

// Restart kills the server if it is running, and starts it with the same port and data. No
// acknowledged write is lost.
func (r *Redis) Restart() error {
	return reportError(r.tb, r.restart(func() error { return nil }))
}

// RestartEmpty is like Restart, but deletes the data.
func (r *Redis) RestartEmpty() error {
	return reportError(r.tb, r.restart(func() error {
		if err := os.RemoveAll(r.data); err != nil {
			return err
		}
		return os.Mkdir(r.data, 0o700)
	}))
}

func (r *Redis) restart(between func() error) error {
	if err := r.proc.stop(syscall.SIGKILL); err != nil {
		return err
	}
	if err := between(); err != nil {
		return err
	}
	return r.proc.start()
}

// Flush removes all data from the running server.
func (r *Redis) Flush() error {
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	return reportError(r.tb, r.Client().FlushAll(ctx).Err())
}

// Stop kills the server and removes its data.
func (r *Redis) Stop() error {
	if err := r.proc.stop(syscall.SIGKILL); err != nil {
		return err
	}
	_ = r.Client().Close()
	r.port.release()
	return os.RemoveAll(r.proc.dir)
}
