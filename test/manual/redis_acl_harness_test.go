package manual

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// shippedRedis is a Redis server or sentinel that runs from a configuration file, with the ACL of deploy/redis.conf.
type shippedRedis struct {
	t     *testing.T
	addr  string
	login string
	args  []string
	cmd   *exec.Cmd
}

// readRedisDirectives returns the commented-out directives of deploy/redis.conf that start with a pattern.
func readRedisDirectives(t *testing.T, pattern string) (directives string) {
	t.Helper()
	conf, err := os.ReadFile(filepath.Join(e2e.DeployDir, "redis.conf"))
	e2e.RequireNoError(t, err)
	for _, found := range regexp.MustCompile(`(?m)^# +((?:`+pattern+`) .*\n)`).FindAllStringSubmatch(string(conf), -1) {
		directives += found[1]
	}
	return directives
}

// startShippedRedisPair returns a primary and its replica, once that is online.
func startShippedRedisPair(t *testing.T) (primary, replica *shippedRedis) {
	t.Helper()
	const login = "admin:CHANGE-ME-ADMIN"
	shipped, err := filepath.Abs(filepath.Join(e2e.DeployDir, "redis.conf"))
	e2e.RequireNoError(t, err)
	conf := fmt.Sprintf("include %q\nrepl-diskless-sync-delay 0\n", shipped)
	conf += readRedisDirectives(t, `user \S+ (?:on|off)|masteruser|masterauth`)
	primary = startShippedRedis(t, login, conf)
	replica = startShippedRedis(t, login, conf+"replicaof "+strings.Replace(primary.addr, ":", " ", 1))
	replica.await("master_link_status:up", "INFO", "replication")
	primary.await("state=online", "INFO", "replication")
	return primary, replica
}

// startShippedSentinel returns a sentinel with the password "sentinel-secret", once it can promote primary's replica.
func startShippedSentinel(t *testing.T, primary *shippedRedis) *shippedRedis {
	t.Helper()
	conf := "requirepass sentinel-secret\nsentinel monitor primary " + strings.Replace(primary.addr, ":", " ", 1) + " 1\n"
	conf += readRedisDirectives(t, `sentinel auth-\w+`)
	sentinel := startShippedRedis(t, "default:sentinel-secret", conf, "--sentinel")
	sentinel.await("OK", "SENTINEL", "DEBUG", "publish-period", "200") // shortens the delay before the old primary is demoted
	sentinel.await("master-link-status\nok", "SENTINEL", "REPLICAS", "primary")
	return sentinel
}

func startShippedRedis(t *testing.T, login, conf string, flags ...string) *shippedRedis {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "redis.conf")
	s := &shippedRedis{t: t, addr: testkit.FreeAddress(t), login: login, args: append([]string{file}, flags...)}
	host, port, _ := net.SplitHostPort(s.addr)
	e2e.RequireNoError(t, os.WriteFile(file, fmt.Appendf(nil, "bind %s\nport %s\ndir %q\nshutdown-on-sigterm now force\n%s\n", host, port, dir, conf), 0o600))
	s.start()
	return s
}

func (s *shippedRedis) start() {
	s.t.Helper()
	s.cmd = exec.CommandContext(s.t.Context(), servertest.Program(s.t, "redis-server"), s.args...)
	e2e.StartInBackground(s.t, s.cmd)
	s.await("PONG", "PING")
}

func (s *shippedRedis) stop() {
	s.t.Helper()
	e2e.RequireNoError(s.t, s.cmd.Process.Signal(syscall.SIGTERM))
	e2e.RequireNoError(s.t, s.cmd.Wait())
}

func (s *shippedRedis) adminURL() string { return "redis://" + s.login + "@" + s.addr }

// query returns the reply to a command, or the error message.
func (s *shippedRedis) query(command ...string) string {
	args := append([]string{"--no-auth-warning", "-u", s.adminURL()}, command...)
	out, err := exec.CommandContext(s.t.Context(), servertest.Program(s.t, "redis-cli"), args...).CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// await repeats a command until its reply contains want.
func (s *shippedRedis) await(want string, command ...string) {
	s.t.Helper()
	testkit.Eventually(s.t, fmt.Sprintf("%s returns %q", command, want), func() bool { return strings.Contains(s.query(command...), want) })
}
