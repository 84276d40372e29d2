package redisscript

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// ioTimeout limits one dial, write or read. It fits twice into Run's timeout, which leaves time to retry
// after a lost reply.
const ioTimeout = 900 * time.Millisecond

// Open returns a client for a URL in one of these forms:
//
//	redis://[user:password@]host[:port][/db]
//	redis+sentinel://[user:password@]host[:port],…/master[?db=0]
//	redis+cluster://[user:password@]host[:port],…
//
// Replace redis with rediss to use TLS. Servers are verified against the system's CA
// certificates, or those in the file named by the ca_file query parameter. The user
// and password apply to the data servers; for sentinels, use the sentinel_username and
// sentinel_password parameters. Passwords can contain any character, literal or
// percent-encoded. Errors never quote the URL, because any part could be a misplaced
// password.
//
// A Cluster or Sentinel node that announces an IP address needs a certificate for that
// address, or for a host name in the URL.
//
// Open does not connect. The client respects context deadlines and never retries,
// except to follow cluster redirects. Maintenance notifications are disabled because
// they extend timeouts. go-redis logging is discarded because it duplicates the
// returned errors. A cluster client reads its topology, including the result of
// ClusterShards, from CLUSTER SLOTS.
func Open(rawURL string) (redis.UniversalClient, error) {
	o, err := parseOptions(rawURL)
	if err != nil {
		return nil, fmt.Errorf("redis URL: %w", err)
	}
	return newClient(o), nil
}

func newClient(o *redis.UniversalOptions) redis.UniversalClient {
	redis.SetLogger(&logging.VoidLogger{})
	client := redis.NewUniversalClient(o)
	if cluster, ok := client.(*redis.ClusterClient); ok {
		cluster.OnNewNode(func(node *redis.Client) { node.AddHook(slotsHook{node}) })
	}
	return client
}

func defaultOptions() *redis.UniversalOptions {
	return &redis.UniversalOptions{
		MaxRetries:            -1,
		ContextTimeoutEnabled: true,
		DialTimeout:           ioTimeout,
		ReadTimeout:           ioTimeout,
		WriteTimeout:          ioTimeout,
		PoolTimeout:           ioTimeout,
		DialerRetries:         1,
		DialerRetryTimeout:    shortestWait,
		MinRetryBackoff:       shortestWait,
		MaxRetryBackoff:       longestWait,
		DisableIdentity:       true,
		MaintNotificationsConfig: &maintnotifications.Config{
			Mode: maintnotifications.ModeDisabled,
		},
		// Use one pool for scripts and INFO. A connection to a demoted primary is closed only when it rejects a
		// write, so a pool that never writes would stay there.
		PipelinePoolSize: -1,
	}
}

func parseOptions(rawURL string) (*redis.UniversalOptions, error) {
	scheme, _, _ := strings.Cut(rawURL, "://")
	if !slices.Contains([]string{"redis", "rediss", "redis+sentinel", "rediss+sentinel", "redis+cluster", "rediss+cluster"}, scheme) {
		return nil, errors.New("the scheme must be one of redis://, rediss://, redis+sentinel://, redis+cluster://")
	}
	u, err := serverurl.ParseStore(rawURL)
	if err != nil {
		return nil, fmt.Errorf("it %w", err)
	}
	o := defaultOptions()
	kind, encrypted := strings.CutPrefix(scheme, "rediss")
	if encrypted {
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	} else {
		kind, _ = strings.CutPrefix(scheme, "redis")
	}
	o.Username = u.User.Username()
	o.Password, _ = u.User.Password()
	path := strings.Trim(u.Path, "/")
	query := u.Query
	if encrypted {
		if o.TLSConfig.RootCAs, err = loadCAFile(popParam(query, "ca_file")); err != nil {
			return nil, err
		}
	}
	port := "6379"
	switch kind {
	case "":
		if len(u.Hosts) != 1 {
			return nil, errors.New("expected exactly one host")
		}
		o.DB, err = parseDatabase(path)
	case "+sentinel":
		if path == "" {
			return nil, errors.New("missing master name: expected redis+sentinel://host/master")
		}
		port, o.MasterName = "26379", path
		o.SentinelUsername, o.SentinelPassword = popParam(query, "sentinel_username"), popParam(query, "sentinel_password")
		o.DB, err = parseDatabase(popParam(query, "db"))
	case "+cluster":
		if path != "" {
			return nil, errors.New("a cluster has one database: remove the path after the hosts")
		}
		o.IsClusterMode = true
	}
	if err != nil {
		return nil, err
	}
	if len(query) > 0 {
		return nil, errors.New("unsupported query parameter")
	}
	o.Addrs, err = addDefaultPort(u.Hosts, port)
	if encrypted && kind != "" {
		o.Dialer = nodeDialer{config: o.TLSConfig, seeds: slices.Clone(o.Addrs)}.dial // go-redis shuffles Addrs
	}
	return o, err
}

// addDefaultPort validates hosts and adds port to those that have none.
func addDefaultPort(hosts []string, port string) ([]string, error) {
	addrs := make([]string, len(hosts))
	for i, h := range hosts {
		name, own := h, port
		if colon := strings.LastIndex(h, ":"); colon > strings.LastIndex(h, "]") {
			name, own = h[:colon], h[colon+1:]
		}
		n, err := strconv.ParseUint(own, 10, 16)
		bare := strings.Contains(name, ":") && !strings.HasPrefix(name, "[")
		if name == "" || bare || err != nil || n == 0 {
			return nil, errors.New("invalid host: expected host:port")
		}
		addrs[i] = name + ":" + own
	}
	return addrs, nil
}

// loadCAFile reads CA certificates. Without a file it returns nil, which selects the system's.
func loadCAFile(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, errors.New("ca_file cannot be read")
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, errors.New("ca_file contains no certificate in PEM format")
	}
	return pool, nil
}

func parseDatabase(s string) (int, error) {
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 31)
	if err != nil {
		return 0, errors.New("the database is not a number")
	}
	return int(n), nil
}

// popParam removes a query parameter and returns its value.
func popParam(q url.Values, name string) string {
	v := q.Get(name)
	q.Del(name)
	return v
}
