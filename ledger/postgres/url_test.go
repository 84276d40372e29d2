package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/text/serverurl"
)

// The driver receives passwords with special characters unchanged, and still parses the rest of the URL.
func TestURL_Passwords(t *testing.T) {
	t.Parallel()
	for _, password := range []string{"plain", "a/b", "a#b", "a?b", "a@b", "a:b", "50%41", "100%", "12/34", "p/a#b%c@d:e f+"} {
		url := "postgres://node:" + password + "@a:1,b:2/notifier?sslmode=disable&application_name=me@x"
		if err := CheckURL(url); err != nil {
			t.Errorf("%s: %v", password, err)
			continue
		}
		cfg, err := pgxpool.ParseConfig(serverurl.Encoded(url))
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
func TestCheckURL_InvalidPGPORT(t *testing.T) {
	t.Setenv("PGPORT", "65536")
	for url, want := range map[string]string{"postgres://h/db": "PGPORT", "postgres://h:5432/db": ""} {
		if err := CheckURL(url); (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error that names %q", url, err, want)
		}
	}
}
