package postgresurl

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The driver receives passwords with special characters unchanged, and still parses the rest of the URL.
func TestParse_Passwords(t *testing.T) {
	t.Parallel()
	for _, password := range []string{"plain", "a/b", "a#b", "a?b", "a@b", "a:b", "50%41", "100%", "12/34", "p/a#b%c@d:e f+"} {
		url := "postgres://node:" + password + "@a:1,b:2/notifier?sslmode=disable&application_name=me@x"
		cfg, err := Parse(url)
		if err != nil {
			t.Errorf("%s: %v", password, err)
			continue
		}
		c := cfg.ConnConfig
		if c.Password != password || c.User != "node" || c.Host != "a" || c.Port != 1 || c.Database != "notifier" || len(c.Fallbacks) != 1 || c.RuntimeParams["application_name"] != "me@x" {
			t.Errorf("%s: the driver has %s:%s@%s:%d/%s, %v", password, c.User, c.Password, c.Host, c.Port, c.Database, c.RuntimeParams)
		}
	}
}

// The error names PGPORT if that is invalid and the URL has no port.
func TestParse_InvalidPGPORT(t *testing.T) {
	t.Setenv("PGPORT", "65536")
	for url, want := range map[string]string{"postgres://h/db": "PGPORT", "postgres://h:5432/db": ""} {
		if _, err := Parse(url); (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error that names %q", url, err, want)
		}
	}
}

func TestParse_NamesTheParameter(t *testing.T) {
	t.Parallel()
	empty := filepath.Join(t.TempDir(), "hunter2.pem")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	missing := empty + ".missing"
	for query, want := range map[string]string{
		"sslmode=verify-full&sslrootcert=" + missing: "sslrootcert cannot be read: no such file",
		"sslmode=verify-full&sslrootcert=" + empty:   "sslrootcert contains no certificate",
		"sslcert=" + empty:                           "must be set together",
		"sslcert=" + empty + "&sslkey=" + missing:    "sslkey cannot be read: no such file",
		"sslcert=" + empty + "&sslkey=" + empty:      "sslkey contains no key",
		"sslmode=hunter2":                            "sslmode must be",
		"connect_timeout=5s":                         "whole number of seconds",
		"pool_max_conns=0":                           "pool_max_conns",
		"pool_max_conn_lifetime=hunter2":             "pool_max_conn_lifetime",
		"target_session_attrs=hunter2":               "target_session_attrs",
	} {
		_, err := Parse("postgres://node:hunter2@db/notifier?" + query)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: got %v, want an error with %q and no value", query, err, want)
		}
	}
}

func TestTranslateDriverParams(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"ssl=true":                         "sslmode=verify-full",
		"ssl=true&sslmode=verify-ca":       "sslmode=verify-ca",
		"ssl=require":                      "sslmode=require",
		"sslmode=no-verify":                "sslmode=require",
		"sslmode=require&sslaccept=strict": "sslmode=verify-full",
		"ssl=0&misspelled=1":               "misspelled=1",
		"pgbouncer=true&pool_max_conns=2":  "pool_max_conns=2",
	} {
		params, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		translateSSL(params)
		translateDriverParams(params)
		if got := params.Encode(); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

// As in libpq, ssl=true requires TLS and accepts a self-signed certificate.
func TestParse_SSLTrue(t *testing.T) {
	t.Parallel()
	cfg, err := Parse("postgres://db/notifier?ssl=true")
	if err != nil {
		t.Fatal(err)
	}
	if c := cfg.ConnConfig; c.TLSConfig == nil || !c.TLSConfig.InsecureSkipVerify || len(c.Fallbacks) > 0 {
		t.Errorf("got TLS %+v and %d fallbacks, want TLS without verification and no fallback", c.TLSConfig, len(c.Fallbacks))
	}
}

func TestParse_SearchPath(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"":                              "",
		"search_path=a,b":               "a,b",
		"currentSchema=a":               "a",
		"schema=Shop":                   `"Shop"`,
		"schema=b&search_path=a":        "a",
		"options=-c search_path=ledger": "",
	} {
		cfg, err := Parse("postgres://db/notifier?" + query)
		if err != nil {
			t.Fatal(err)
		}
		params := cfg.ConnConfig.RuntimeParams
		if params["search_path"] != want || params["schema"] != "" || params["currentSchema"] != "" {
			t.Errorf("%s: got %v, want the search_path %q", query, params, want)
		}
	}
}
