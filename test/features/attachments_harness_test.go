package features

import (
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"encoding/base64"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"net/mail"
	"slices"
	"sync"
	"testing"

	"github.com/emersion/go-smtp"
	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// fileWorld is a node, and an SMTP server that parses attachments with the standard library.
type fileWorld struct {
	*e2e.Server
	api      *client.Client
	database string // empty with SQLite

	inboxMu sync.Mutex
	// inbox maps each recipient to the SHA-256 of the attachment in every email sent to it.
	inbox map[string][][32]byte
}

func newFileWorld(t *testing.T, ledger string, maxBytes int) *fileWorld {
	w := &fileWorld{inbox: map[string][][32]byte{}}
	l, err := net.Listen("tcp", e2e.AnyPort)
	if err != nil {
		t.Fatal(err)
	}
	provider := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) { return &fileSession{w: w}, nil }))
	go func() { _ = provider.Serve(l) }()
	t.Cleanup(func() { _ = provider.Close() })
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		e2e.ConfigName: fmt.Sprintf(`listen: {http: "${%s}"}
ledger: sqlite:notifier.db
channels: {email: {main: {smtp: "smtp://%s", tls: none, from: shop@example.com, allow_private: true}}}
`, e2e.ListenVariable, l.Addr()),
		"policies/note.yaml": fmt.Sprintf("order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\nattachments: {max_bytes: %d}\n"+
			"retry: {initial: 50ms, factor: 1, max: 50ms}\n", maxBytes),
		"templates/note/email.yaml": "subject: Note\ntext: See the file.\n",
	})
	e2e.ListenForGRPC(t, dir)
	if ledger == "postgres" {
		w.database = e2e.LedgerDatabase(t)
		w.Server = e2e.NewCluster(t, testkit.Binary(t), dir, 1, w.database, w.database, servertest.NewRedis(t).URL()).Nodes[0]
	} else {
		w.Server = e2e.NewServer(t, testkit.Binary(t), dir)
		w.Start()
	}
	w.createClient()
	return w
}

func (w *fileWorld) createClient() {
	var err error
	if w.api, err = client.New(client.Config{URL: w.URL()}); err != nil {
		w.T.Fatal(err)
	}
}

func (w *fileWorld) ledgerBytes(t *testing.T) (size int) {
	t.Helper()
	var row pgx.Row
	if w.database == "" {
		db, err := sql.Open("sqlite", "file:"+w.LedgerPath()+"?mode=ro")
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		row = db.QueryRow(`SELECT page_count * page_size FROM pragma_page_count, pragma_page_size`)
	} else {
		conn, err := pgx.Connect(t.Context(), w.database)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		row = conn.QueryRow(t.Context(), `SELECT sum(pg_total_relation_size(relid))::bigint FROM pg_stat_user_tables`)
	}
	if err := row.Scan(&size); err != nil {
		t.Fatal(err)
	}
	return size
}

// wantCopies checks that an address received exactly n attempts, each with the given file.
func (w *fileWorld) wantCopies(t *testing.T, address string, n int, file []byte) {
	t.Helper()
	w.inboxMu.Lock()
	defer w.inboxMu.Unlock()
	if got, want := w.inbox[address], slices.Repeat([][32]byte{sha256.Sum256(file)}, n); !slices.Equal(got, want) {
		t.Errorf("%s: got files %x, want %x", address, got, want)
	}
}

func randomFile(size int) []byte {
	file := make([]byte, size)
	_, _ = rand.Read(file)
	return file
}

// fileMessage returns an email to <key>@example.com with file attached.
func fileMessage(key string, file []byte) client.Message {
	return client.Message{Key: key, Type: "note", Recipient: key, To: client.To{Email: []client.Email{{Address: key + "@example.com"}}},
		Attachments: []notifier.Attachment{{Filename: "領収書.pdf", ContentType: "application/pdf", Content: file}}}
}

// failingAddress gets a transient error at its first attempt and a rejection at its second.
const failingAddress = "failing@example.com"

type fileSession struct {
	w  *fileWorld
	to string
}

func (*fileSession) Reset()                                      {}
func (*fileSession) Logout() error                               { return nil }
func (*fileSession) Mail(string, *smtp.MailOptions) error        { return nil }
func (s *fileSession) Rcpt(to string, _ *smtp.RcptOptions) error { s.to = to; return nil }

func (s *fileSession) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	_, params, _ := mime.ParseMediaType(m.Header.Get("Content-Type"))
	parts, digest := multipart.NewReader(m.Body, params["boundary"]), sha256.New()
	for err == nil {
		var part *multipart.Part
		if part, err = parts.NextPart(); err == nil && part.FileName() == "領収書.pdf" {
			_, err = io.Copy(digest, base64.NewDecoder(base64.StdEncoding, part))
		}
	}
	if err != io.EOF {
		return err
	}
	s.w.inboxMu.Lock()
	defer s.w.inboxMu.Unlock()
	earlier := len(s.w.inbox[s.to])
	s.w.inbox[s.to] = append(s.w.inbox[s.to], [32]byte(digest.Sum(nil)))
	if s.to == failingAddress && earlier < 2 {
		return &smtp.SMTPError{Code: []int{451, 554}[earlier], Message: "content filter failed"}
	}
	return nil
}
