package relay

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/notifier/notifier/internal/relay/relaytest"
)

func TestSourceFile_Invalid(t *testing.T) {
	t.Parallel()
	const url = "postgres://ann:hunter2@127.0.0.1:1/shop\n"
	for path, want := range map[string]string{
		"":                                    "must be followed by a path",
		url:                                   "must be followed by a path",
		"host=db password=hunter2":            "no such file",
		filepath.Join(t.TempDir(), "missing"): "no such file",
		t.TempDir():                           "must be a regular file",
		tempFile(t, make([]byte, maxURLFileBytes+1)): "at most 65536 bytes",
		tempFile(t, nil):               "is not a URL",
		tempFile(t, []byte("hunter2")): "is not a URL",
		tempFile(t, []byte(url+url)):   "on one line",
	} {
		wantOpenError(t, "file:"+path, want)
	}
}

func TestSourceFile_Reread(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	file := tempFile(t, []byte("nats://ann:hunter1@broker/orders\n"))
	u, err := loadSourceURL("file:"+file, slog.New(slog.NewTextHandler(&log, nil)))
	check(t, err)
	for _, step := range []struct{ content, wantLog string }{
		{"\ufeffnats://bob:hunter2@broker/orders\r\n", "login updated"},
		{"", "failed to reread"},
		{"nats://eve:hunter3@other/orders", "require a restart"},
	} {
		log.Reset()
		check(t, os.WriteFile(file, []byte(step.content), 0o600))
		if user, password := u.rereadLogin(); user != "bob" || password != "hunter2" {
			t.Errorf("%q: got %s:%s, want bob:hunter2", step.content, user, password)
		}
		if got := log.String(); !strings.Contains(got, step.wantLog) || strings.Contains(got, "hunter") {
			t.Errorf("%q: logged %q, want %q and no password", step.content, got, step.wantLog)
		}
	}
}

func TestSourceFile_PostgresRoleIsDropped(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE ROLE relay_first LOGIN IN ROLE pg_read_all_data, pg_write_all_data`)
	check(t, err)
	file := tempFile(t, []byte(db.URL()+"&user=relay_first"))
	s := newStubServer(t)
	source, _ := s.startRelay("file:" + file)

	check(t, os.WriteFile(file, []byte(db.URL()), 0o600))
	_, err = db.Pool.Exec(t.Context(), `DROP ROLE relay_first`)
	check(t, err)
	db.Publish(bodyWithKey("a"))
	s.awaitAccepted("a")
	awaitNoLag(t, source)
}

func TestSourceFile_NATSPasswordChanges(t *testing.T) {
	t.Parallel()
	users := func(password string) []byte {
		return []byte("authorization { users: [{user: shop, password: shop}, {user: ann, password: " + password + "}] }\n")
	}
	config := tempFile(t, users("hunter1"))
	n := relaytest.NewNATS(t, []string{"--config", config}, nats.UserInfo("shop", "shop"))
	file := tempFile(t, []byte(withLogin(n.URL(), "ann:hunter1")))
	s := newStubServer(t)
	s.startRelay("file:" + file)

	check(t, os.WriteFile(config, users("hunter2"), 0o600))
	check(t, os.WriteFile(file, []byte(withLogin(n.URL(), "ann:hunter2")), 0o600))
	check(t, n.Restart())
	n.Publish(bodyWithKey("a"))
	s.awaitAccepted("a")
}

func TestSourceFile_KafkaPasswordChanges(t *testing.T) {
	t.Parallel()
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		k := relaytest.NewKafka(t,
			[]kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "shop"), kfake.Superuser(mechanism, "ann", "hunter2")},
			kgo.SASL(plain.Auth{User: "shop", Pass: "shop"}.AsMechanism()))
		base := k.URL() + "&sasl=" + mechanism
		file := tempFile(t, []byte(withLogin(base, "ann:hunter1")))
		u, err := loadSourceURL("file:"+file, discardLogger())
		check(t, err)

		check(t, os.WriteFile(file, []byte(withLogin(base, "ann:hunter2")), 0o600))
		source, err := openKafka(t.Context(), u, discardLogger())
		check(t, err)
		source.Close()
	}
}

func TestOpen_ErrorsOmitASecretGivenAsAPath(t *testing.T) {
	t.Parallel()
	const nats, postgres = "nats://127.0.0.1:1/orders?", "postgres://127.0.0.1:1/shop?sslmode=verify-full&"
	for url, want := range map[string]string{
		nats + "ca_file=hunter2":                     "ca_file: no such file",
		nats + "cert_file=hunter2&key_file=relay.go": "cert_file: no such file",
		nats + "cert_file=relay.go&key_file=hunter2": "key_file: no such file",
		nats + "creds_file=hunter2":                  "creds_file: no such file",
		nats + "nkey_file=hunter2":                   "nkey_file: no such file",
		postgres + "sslrootcert=hunter2":             "sslrootcert cannot be read: no such file",
		postgres + "sslcert=relay.go&sslkey=hunter2": "sslkey cannot be read: no such file",
		postgres + "service=a&servicefile=hunter2":   "the service file cannot be read",
	} {
		wantOpenError(t, url, want)
	}
}
