package redisaudit

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// The audit interprets the INFO output of Redis, compatible servers and managed services.
func TestKinds_FromInfo(t *testing.T) {
	t.Parallel()
	const well = "role:master\r\nmaxmemory_policy:noeviction\r\naof_enabled:1\r\naof_last_write_status:ok\r\n"
	for name, c := range map[string]struct {
		info   string
		accept []string
		want   []string // substrings of the faults
	}{
		"Redis 7":                   {info: "redis_version:7.0.15\r\nredis_mode:standalone\r\ncluster_enabled:0\r\n" + well},
		"Redis 8":                   {info: "redis_version:8.2.1\r\n" + well},
		"Valkey 8":                  {info: "redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:8.1.0\r\n" + well},
		"Redis 6.2":                 {info: "redis_version:6.2.6\r\n" + well, want: []string{"6.2.6"}},
		"KeyDB":                     {info: "redis_version:6.3.4\r\n" + well, want: []string{"6.3.4"}},
		"Azure's Redis 6":           {info: "redis_version:6.0.14\r\nrole:master\r\nmaxmemory_policy:volatile-lru\r\naof_enabled:0\r\n", want: []string{"6.0.14"}},
		"a version that is none":    {info: "redis_version:df-0.1\r\n" + well},
		"Dragonfly":                 {info: "redis_version:7.4.0\r\ndragonfly_version:df-v1.30.0\r\nredis_mode:standalone\r\nrole:master\r\nmaxmemory_policy:noeviction\r\n", want: []string{"whether appendonly"}},
		"Redis Cloud":               {info: "redis_version:7.4.0\r\nrole:master\r\naof_enabled:1\r\naof_last_write_status:ok\r\n", want: []string{"does not report maxmemory-policy"}},
		"ElastiCache":               {info: "redis_version:7.1.0\r\nrole:master\r\nmaxmemory_policy:volatile-lru\r\naof_enabled:0\r\n", want: []string{"volatile-lru", "appendonly is not on"}},
		"ElastiCache, accepted":     {info: "redis_version:7.1.0\r\nrole:master\r\nmaxmemory_policy:volatile-lru\r\naof_enabled:0\r\n", accept: []string{"appendonly", "maxmemory-policy"}},
		"accepted, and too old":     {info: "redis_version:5.0.6\r\n" + well, accept: Settings(), want: []string{"5.0.6"}},
		"accepted, and a full disk": {info: strings.Replace(well, "status:ok", "status:err", 1), accept: Settings(), want: []string{"the Redis server's disk"}},
		"a node of a cluster":       {info: "redis_version:7.2.4\r\nredis_mode:cluster\r\ncluster_enabled:1\r\n" + well, want: []string{"redis+cluster://"}},
		"a sentinel":                {info: "redis_version:7.2.4\r\nredis_mode:sentinel\r\n", want: []string{"redis+sentinel://"}},
		"a replica":                 {info: "redis_version:7.2.4\r\nrole:slave\r\n", want: []string{"replica"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := &Audit{client: &redis.Client{}}
			a.Accept(c.accept...)
			is := parseInfo(c.info)
			got := a.checkModeRoleAndVersion(is)
			if len(got) == 0 {
				got = a.checkSettings(is)
			}
			compareFaults(t, got, c.want)
		})
	}
}

func compareFaults(t *testing.T, got, words []string) {
	t.Helper()
	if len(got) != len(words) {
		t.Fatalf("got %d faults, want %d: %q", len(got), len(words), got)
	}
	for _, word := range words {
		if !slices.ContainsFunc(got, func(fault string) bool { return strings.Contains(fault, word) }) {
			t.Errorf("got %q, want one that says %q", got, word)
		}
	}
}

// Every way of denying INFO is reported, and HELLO still identifies the kind of server.
func TestKinds_InfoIsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args   []string
		user   []any
		says   string // the error reply to INFO, if the ACL does not deny it
		accept []string
		want   []string
	}{
		"renamed":                 {user: []any{"+@all"}, says: "-ERR unknown command 'INFO', with args beginning with: ", want: []string{"INFO is denied"}},
		"forbidden by a provider": {user: []any{"+@all"}, says: "-ERR command is not allowed", want: []string{"INFO is denied"}},
		"unknown to a proxy":      {user: []any{"+@all"}, says: "-ERR unsupported command", want: []string{"INFO is denied"}},
		"no right":                {user: []any{"+@all", "-info"}, want: []string{"INFO is denied"}},
		"no right to any look":    {user: []any{"+@all", "-@dangerous", "-hello"}, want: []string{"INFO is denied"}},
		"accepted":                {user: []any{"+@all", "-info"}, accept: []string{SettingInfo}},
		"accepted, and a replica": {args: []string{"--replicaof", "127.0.0.1 1"}, user: []any{"+@all", "-info"}, accept: []string{SettingInfo}, want: []string{"replica"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.NewRedis(t, c.args...)
			mustRunCommand(t, server.Client(), append([]any{"acl", "setuser", "node", "on", ">secret", "~*"}, c.user...)...)
			url := "redis://node:secret@" + server.Addr()
			if c.says != "" {
				proxy := servertest.NewProxy(t, server.Addr())
				proxy.ChangeReply(servertest.Contains("\r\ninfo\r\n"), func([]byte) []byte { return []byte(c.says + "\r\n") })
				url = proxy.URL(url)
			}
			a := newAudit(t, url)
			a.Accept(c.accept...)
			wantFaults(t, a, c.want...)
		})
	}
}

// The audit reports a URL scheme that does not match the kind of server. Its advice must not turn TLS off.
func TestKinds_WrongURLScheme(t *testing.T) {
	t.Parallel()
	server, cluster, pair := servertest.SharedRedis(t), servertest.SharedRedisCluster(t), servertest.NewRedisSentinel(t)
	sentinels := strings.TrimSuffix(strings.TrimPrefix(pair.URL(), "redis+sentinel://"), "/"+pair.URL()[strings.LastIndex(pair.URL(), "/")+1:])
	first, _, _ := strings.Cut(sentinels, ",")
	for name, c := range map[string]struct{ url, want, tlsScheme string }{
		"redis:// at a node of a cluster":     {cluster.Nodes()[0].URL(), "redis+cluster://", "rediss+cluster://"},
		"redis:// at a sentinel":              {"redis://" + first, "redis+sentinel://", "rediss+sentinel://"},
		"redis+cluster:// at one server":      {"redis+cluster://" + server.Addr(), "for a single server, set claims in notifier.yaml to redis://", "rediss://"},
		"redis+sentinel:// at one server":     {"redis+sentinel://" + server.Addr() + "/primary", "are not sentinels", "rediss://"},
		"redis+sentinel:// with another name": {"redis+sentinel://" + sentinels + "/nobody", "do not monitor the primary", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			audit := newAudit(t, c.url)
			wantFaults(t, audit, c.want)
			if c.tlsScheme != "" {
				wantFaults(t, audit, c.tlsScheme+" for TLS")
			}
		})
	}
}

// A standalone client of a cluster node fails at once for another node's key, because retrying cannot help.
func TestKinds_NodeOfAClusterRefusesAtOnce(t *testing.T) {
	t.Parallel()
	node := servertest.SharedRedisCluster(t).Nodes()[0]
	r := redisscript.NewRunner(openClient(t, node.URL()))
	var err error
	for _, key := range []string{"a", "b", "c", "d", "e", "f"} { // spread over the three nodes
		if _, e := r.Run(t.Context(), redisscript.New(`return 1`), []string{key}); e != nil {
			err = e
		}
	}
	if err == nil || !strings.Contains(err.Error(), "redis+cluster://HOST:PORT, or rediss+cluster:// for TLS") {
		t.Errorf("got %v, want what to write instead", err)
	}
}

func TestKinds_OlderServer(t *testing.T) {
	t.Parallel()
	proxy := servertest.NewProxy(t, servertest.SharedRedis(t).Addr())
	proxy.ChangeReply(servertest.Contains("\r\ninfo\r\n"), func(reply []byte) []byte {
		return regexp.MustCompile(`redis_version:\d`).ReplaceAll(reply, []byte("redis_version:6"))
	})
	wantFaults(t, newAudit(t, "redis://"+proxy.Addr()), "server version is 6")
}
