package postgresurl

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/serverurl"
)

// parameterProblems maps the driver's messages, which have no error types, to ones that name the URL's parameter.
var parameterProblems = []struct{ phrase, problem string }{
	{"unable to read CA file", "the CA file in sslrootcert cannot be read"},
	{"unable to add CA", "the CA file in sslrootcert contains no certificate in PEM format"},
	{`both "sslcert" and "sslkey"`, "sslcert and sslkey must be set together"},
	{"unable to read cert", "the file in sslcert cannot be read"},
	{"unable to load cert", "the file in sslcert must be the PEM certificate for the key in sslkey"},
	{"unable to read sslkey", "the file in sslkey cannot be read"},
	{"failed to decode sslkey", "the file in sslkey contains no key in PEM format"},
	{"unable to find sslpassword", "the key in sslkey is encrypted: set sslpassword"},
	{"unable to decrypt key", "sslpassword does not decrypt the key in sslkey"},
	{"sslmode is invalid", "sslmode must be disable, allow, prefer, require, verify-ca or verify-full"},
	{"invalid connect_timeout", "connect_timeout must be a whole number of seconds"},
	{"failed to read service", "the service file cannot be read, or lacks the service"},
}

// rejectedParameter matches the driver's messages about other parameters. It captures only the name.
var rejectedParameter = lazyregexp.New("^cannot parse ``: (?:cannot parse |invalid |unknown )?([a-z]+_[a-z_]+)")

// redactParseError replaces a parse error, which would contain the URL and its password. It also omits the values of
// parameters, because a path may be a misplaced key.
func redactParseError(err error) error {
	parse, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return err
	}
	withoutURL := *parse
	withoutURL.ConnString = ""
	message := withoutURL.Error()
	for _, known := range parameterProblems {
		if !strings.Contains(message, known.phrase) {
			continue
		}
		if file, ok := errors.AsType[*fs.PathError](err); ok {
			return fmt.Errorf("%s: %w", known.problem, file.Err)
		}
		return errors.New(known.problem)
	}
	if m := rejectedParameter.FindStringSubmatch(message); m != nil {
		return fmt.Errorf("the URL's parameter %s has an invalid value", m[1])
	}
	// PGPORT applies if the URL has no port.
	if port := os.Getenv("PGPORT"); !serverurl.PortExists(port) && !strings.Contains(port, ",") {
		return fmt.Errorf("the environment variable PGPORT is %q; it must be between 1 and 65535", port)
	}
	return errors.New("the URL cannot be parsed: expected postgres://user:password@host:port/database")
}
