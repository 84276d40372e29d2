package postgresurl

import (
	"errors"
	"maps"
	"net/url"
	"slices"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// connectionParams are the parameters of libpq that determine how a server is reached, and name no login or database.
var connectionParams = []string{
	"host", "port", "connect_timeout", "target_session_attrs", "channel_binding", "krbsrvname", "sslmode", "sslnegotiation", "sslrootcert", "sslsni",
}

// loginParams are the parameters of libpq that belong to one login.
var loginParams = []string{"sslcert", "sslkey", "service"}

// parseKeeping parses a URL, and drops the parameters that are not listed.
func parseKeeping(address string, params []string) (*serverurl.URL, error) {
	u, err := serverurl.ParseStore(address)
	if err != nil {
		return nil, errors.New("the URL cannot be parsed: expected postgres://user:password@host:port/database")
	}
	translateDriverParams(u.Query)
	maps.DeleteFunc(u.Query, func(name string, _ []string) bool { return !slices.Contains(params, name) })
	return u, nil
}

// WithLogin returns the URL of another login and database on the server at address.
func WithLogin(address string, login *url.Userinfo, database string) (*serverurl.URL, error) {
	u, err := parseKeeping(address, connectionParams)
	if err != nil {
		return nil, err
	}
	u.User = login
	u.Path = database
	return u, nil
}

// ForLibpq returns a URL that Postgres's own programs accept. It has no password, which is returned separately.
func ForLibpq(address string) (_ *serverurl.URL, password string, err error) {
	cfg, err := Parse(address)
	if err != nil {
		return nil, "", err
	}
	u, err := parseKeeping(address, slices.Concat(connectionParams, loginParams))
	if err != nil {
		return nil, "", err
	}
	u.User = url.User(cfg.ConnConfig.User)
	u.Path = cfg.ConnConfig.Database
	if len(u.Hosts) > 1 && !u.Query.Has("target_session_attrs") {
		u.Query.Set("target_session_attrs", "read-write")
	}
	return u, cfg.ConnConfig.Password, nil
}
