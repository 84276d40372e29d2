package relay

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/notifier/notifier/internal/relay/relaytest"
)

// password contains characters that are special in URLs and server lists.
const password = "hunter2/+@,"

func tempFile(t *testing.T, content []byte) string {
	name := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(name, content, 0o600))
	return name
}

// writeSelfSignedCert writes a certificate that serves as CA, server and client. The returned
// configuration works for both ends of mutual TLS.
func writeSelfSignedCert(t *testing.T) (certFile, keyFile string, cfg *tls.Config) {
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	certFile = tempFile(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	keyFile = tempFile(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	check(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return certFile, keyFile, &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}
}

func tlsOptions(cert, key string) string {
	return url.Values{"ca_file": {cert}, "cert_file": {cert}, "key_file": {key}}.Encode()
}

func withLogin(url, login string) string { return strings.Replace(url, "://", "://"+login+"@", 1) }

func wantForwarding(t *testing.T, producer relaytest.Source, url string) {
	t.Helper()
	s := newStubServer(t)
	producer.Publish(bodyWithKey("a"))
	source, stop := s.startRelay(url)
	defer stop()
	s.awaitAccepted("a")
	awaitNoLag(t, source)
}

func TestKafka_MutualTLSAndSASL(t *testing.T) {
	t.Parallel()
	cert, key, cfg := writeSelfSignedCert(t)
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			k := relaytest.NewKafka(t,
				[]kfake.Opt{kfake.TLS(cfg), kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "shop"), kfake.Superuser(mechanism, "ann", password)},
				kgo.DialTLSConfig(cfg), kgo.SASL(plain.Auth{User: "shop", Pass: "shop"}.AsMechanism()))
			base := k.URL() + "&sasl=" + mechanism + "&"
			wantForwarding(t, k, withLogin(base+tlsOptions(cert, key), "ann:"+password))
			wantOpenError(t, withLogin(base+tlsOptions(cert, key), "ann:hunter3"), "credentials")
			wantOpenError(t, withLogin(base+"ca_file="+cert, "ann:"+password), "TLS settings")
			wantOpenError(t, withLogin(base+"tls=true", "ann:"+password), "x509")
		})
	}
}

func TestNATS_MutualTLSAndPassword(t *testing.T) {
	t.Parallel()
	cert, key, cfg := writeSelfSignedCert(t)
	n := relaytest.NewNATS(t, []string{"--tlsverify", "--tlscert", cert, "--tlskey", key, "--tlscacert", cert, "--user", "ann", "--pass", password},
		nats.Secure(cfg), nats.UserInfo("ann", password))
	base := n.URL() + "?"
	wantForwarding(t, n, withLogin(base+tlsOptions(cert, key), "ann:"+password))
	wantOpenError(t, withLogin(base+tlsOptions(cert, key), "ann:hunter3"), "Authorization Violation")
	wantOpenError(t, withLogin(base+"ca_file="+cert, "ann:"+password), "connect to NATS")
	wantOpenError(t, withLogin(base+"tls=true", "ann:"+password), "x509")
}

func TestNATS_Token(t *testing.T) {
	t.Parallel()
	n := relaytest.NewNATS(t, []string{"--auth", "hunter2"}, nats.Token("hunter2"))
	wantForwarding(t, n, withLogin(n.URL(), "hunter2"))
	wantOpenError(t, withLogin(n.URL(), "hunter3"), "Authorization Violation")
}

// natsIdentity is the NKey of an operator, account or user.
type natsIdentity struct {
	nkeys.KeyPair
	public string
	seed   []byte
}

func newNATSIdentity(t *testing.T, kind nkeys.PrefixByte) natsIdentity {
	pair, err := nkeys.CreatePair(kind, nkeys.AlgEd25519)
	check(t, err)
	public, _ := pair.PublicKey()
	seed, _ := pair.Seed()
	return natsIdentity{pair, public, seed}
}

func (i natsIdentity) issueJWT(subject natsIdentity, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." +
		encode(fmt.Appendf(nil, `{"iss":%q,"sub":%q,"nats":{"version":2,%s}}`, i.public, subject.public, claims))
	signature, _ := i.Sign([]byte(token))
	return token + "." + encode(signature)
}

func TestNATS_NKey(t *testing.T) {
	t.Parallel()
	user := newNATSIdentity(t, nkeys.PrefixByteUser)
	config := tempFile(t, fmt.Appendf(nil, "authorization { users: [{nkey: %s}] }\n", user.public))
	n := relaytest.NewNATS(t, []string{"--config", config}, nats.Nkey(user.public, user.Sign))
	wantForwarding(t, n, n.URL()+"?nkey_file="+tempFile(t, user.seed))
	wantOpenError(t, n.URL(), "Authorization Violation")
}

func TestNATS_CredentialsFile(t *testing.T) {
	t.Parallel()
	operator, user := newNATSIdentity(t, nkeys.PrefixByteOperator), newNATSIdentity(t, nkeys.PrefixByteUser)
	system, account := newNATSIdentity(t, nkeys.PrefixByteAccount), newNATSIdentity(t, nkeys.PrefixByteAccount)
	const unlimited = `"subs":-1,"data":-1,"payload":-1`
	config := tempFile(t, fmt.Appendf(nil, "operator: %q\nsystem_account: %s\nresolver: MEMORY\nresolver_preload: {%[2]s: %q, %s: %q}\n",
		operator.issueJWT(operator, `"type":"operator"`),
		system.public, operator.issueJWT(system, `"type":"account","limits":{"conn":-1,`+unlimited+`}`),
		account.public, operator.issueJWT(account, `"type":"account","limits":{"conn":-1,"disk_storage":-1,`+unlimited+`}`)))
	creds := tempFile(t, fmt.Appendf(nil,
		"-----BEGIN NATS USER JWT-----\n%s\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n%s\n------END USER NKEY SEED------\n",
		account.issueJWT(user, `"type":"user",`+unlimited), user.seed))
	n := relaytest.NewNATS(t, []string{"--config", config}, nats.UserCredentials(creds))
	wantForwarding(t, n, n.URL()+"?creds_file="+creds)
	wantOpenError(t, n.URL(), "Authorization Violation")
}
