package email

import (
	"context"
	"crypto/tls"
	"net/mail"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/emersion/go-smtp"
	"github.com/go-json-experiment/json"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/mailhook"
)

const (
	// dotTimeout is the part of an attempt's timeout that is reserved for the server's
	// reply to the complete email. Attempts with a short timeout reserve less.
	dotTimeout = 10 * time.Minute
	// openTimeout is the minimum time allowed for connecting, logging in and transmitting
	// an email. However, those steps never get more than half of the attempt's timeout.
	openTimeout = 2 * time.Minute
	// idleTime is how long an idle connection is kept. It is below typical server timeouts.
	idleTime = 20 * time.Second
)

// Sender sends email through one account. It reuses a connection after a 250 reply and
// closes it after any other result.
type Sender struct {
	server server
	tls    *tls.Config
	from   *mail.Address
	// id and key are optional email headers that carry the delivery ID and the idempotency key.
	id, key   customHeader
	keyWindow time.Duration
	keyScope  string
	postmark  bool
	// webhook processes the provider's events. If it is nil, receiptKeys verify receipts in
	// notifier's own format. With neither, all receipts are rejected.
	webhook     *mailhook.Receiver
	receiptKeys [][]byte

	mu     sync.Mutex
	idle   []*session
	closed bool
}

// New validates cfg and returns a Sender. It does not connect to the server.
func New(cfg Config) (*Sender, error) {
	if wrong := cfg.Validate(); len(wrong) > 0 {
		return nil, wrong[0]
	}
	s := &Sender{}
	s.server, _ = cfg.parseServer() // validated above
	s.postmark = isPostmark(cfg.ReceiptProvider, s.server.host)
	if err := s.configureReceipts(cfg); err != nil {
		return nil, err
	}
	s.id, s.key, _ = cfg.parseCustomHeaders()
	var err error
	if s.from, err = parseMailbox(cfg.From); err != nil {
		return nil, err
	}
	if s.keyWindow = cfg.KeyWindow; s.keyWindow > 0 {
		// Leave the password out of this hash of the account settings, because the hash is stored in the ledger.
		s.keyScope = notifier.Child(s.server.addr, s.server.user, s.from.String(), s.id.name, s.id.text, s.key.name, s.key.text)
	}
	host, _ := os.Hostname() // on error, helloName uses the sender's domain
	s.server.hello = helloName(host, s.from.Address)
	if s.server.tokens, err = newTokens(cfg); err != nil {
		return nil, err
	}
	if s.tls, err = cfg.AccountConfig.TLS(); err != nil {
		return nil, err
	}
	s.tls.ServerName = s.server.host
	return s, nil
}

// KeyWindow returns how long the provider remembers an idempotency key. scope is a
// hash of the server address, user, From address and custom headers. If any of those
// change, the provider may not recognize a retry as a duplicate.
func (s *Sender) KeyWindow() (window time.Duration, scope string) { return s.keyWindow, s.keyScope }

// Close closes idle connections. Connections in use close when their attempt ends.
func (s *Sender) Close() error {
	s.mu.Lock()
	idle := s.idle
	s.idle, s.closed = nil, true
	s.mu.Unlock()
	for _, c := range idle {
		c.close()
	}
	return nil
}

// Send makes one delivery attempt. It reports the email as sent only if the server
// confirms that it accepted the complete message.
func (s *Sender) Send(ctx context.Context, call *channels.Call) channels.Result {
	m, refused := s.prepareMessage(call)
	if refused != nil {
		return *refused
	}
	// Connecting and transmitting the email get only part of the timeout, to leave time
	// for the server's confirmation. A timeout during those steps is safe, because the
	// server discards an incomplete email.
	open, cancel := transmitContext(ctx)
	defer cancel()
	c, at, err := s.beginTransaction(open, m)
	if err != nil {
		call.Guard.ProveUnsent()
		res := classifyError(ctx, at, err, m.to)
		res.AddressOnly = s.templateSenderRejected(&res, m.from, at)
		return res
	}
	res, ok := c.transmitMessage(ctx, open, call.Guard, m)
	res.AddressOnly = s.templateSenderRejected(&res, m.from, stageDot)
	if s.webhook != nil && !s.webhook.UsesReplyID() {
		// This provider's events use a different message ID than its SMTP reply. Storing the reply's ID would make them
		// appear to be about another copy of the email, so the delivery would stay sent after a bounce. ProviderStatus
		// still has the reply.
		res.ProviderID = ""
	}
	if ok {
		s.releaseSession(c)
	} else {
		c.close()
	}
	return res
}

// templateSenderRejected reports whether the server rejected a sender address set by a template. Such
// a rejection does not affect the account's other emails.
func (s *Sender) templateSenderRejected(res *channels.Result, from string, at stage) bool {
	return from != s.from.Address && res.Reason == notifier.ReasonBadCredentials && (res.AddressOnly || at == stageMail)
}

func (s *Sender) prepareMessage(call *channels.Call) (*message, *channels.Result) {
	d := call.Delivery
	if err := (Kind{}).CheckAddress(d.Address); err != nil {
		call.Guard.ProveUnsent()
		return nil, &channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonInvalidAddress,
			ProviderStatus: "invalid email address"}
	}
	m, err := s.encodeContent(call)
	if err != nil {
		call.Guard.ProveUnsent()
		return nil, &channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent,
			ProviderStatus: channels.ShortStatus(err.Error())}
	}
	return m, nil
}

func (s *Sender) encodeContent(call *channels.Call) (*message, error) {
	var c content
	if err := json.Unmarshal(call.Delivery.Content, &c); err != nil {
		return nil, err
	}
	if err := c.check(); err != nil {
		return nil, err
	}
	return s.buildMessage(&c, call)
}

// transmitContext returns the context for connecting, logging in and transmitting an email. It
// expires before ctx, to leave time for the server's confirmation.
func transmitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithTimeout(ctx, openTimeout)
	}
	return context.WithTimeout(ctx, sessionOpenTimeout(time.Until(deadline)))
}

func sessionOpenTimeout(total time.Duration) time.Duration {
	return min(total/2, max(total-dotTimeout, openTimeout))
}

// beginTransaction returns a session that is ready for the message content. If MAIL reveals that the
// server closed a pooled connection, it retries on a new one, which is safe because
// nothing has been sent.
func (s *Sender) beginTransaction(ctx context.Context, m *message) (*session, stage, error) {
	if c := s.takeSession(); c != nil {
		at, err := c.sendEnvelope(ctx, m)
		if err == nil {
			return c, at, nil
		}
		c.close()
		if !c.stale {
			return nil, at, err
		}
	}
	c, at, err := openSession(ctx, s.server, s.tls)
	if err != nil {
		return nil, at, err
	}
	if at, err = c.sendEnvelope(ctx, m); err != nil {
		c.close()
		return nil, at, err
	}
	return c, at, nil
}

// takeSession removes and returns the pool's most recently used connection, or nil if none is available.
func (s *Sender) takeSession() *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.idle) > 0 {
		c := s.idle[len(s.idle)-1]
		s.idle = s.idle[:len(s.idle)-1]
		if c.expire.Stop() {
			return c
		}
	}
	return nil
}

// releaseSession returns a connection to the pool, or closes it if the Sender is closed. The pool
// needs no size limit, because a connection is opened only when the pool is empty.
func (s *Sender) releaseSession(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		c.close()
		return
	}
	c.expire = time.AfterFunc(idleTime, func() {
		c.close()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.idle = slices.DeleteFunc(s.idle, func(idle *session) bool { return idle == c })
	})
	s.idle = append(s.idle, c)
}

// sentResult builds the result for an accepted message, including the server's message ID.
func sentResult(r *smtp.DataResponse, to string) channels.Result {
	res := channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: channels.ShortStatus("250 " + redactMailbox(r.StatusText, to))}
	for _, form := range queued {
		if m := form.FindStringSubmatch(r.StatusText); m != nil && !strings.EqualFold(m[1], to) {
			res.ProviderID = channels.ShortStatus(strings.TrimRight(m[1], ".,;"))
			break
		}
	}
	return res
}

// queued holds patterns that extract the ID that the server assigned to an email from
// its 250 reply. Amazon SES replaces the Message-ID header with this ID and uses it in
// its delivery reports.
var queued = []*regexp.Regexp{
	regexp.MustCompile(`(?i)\bqueued as (\S+)`), // Postfix, SendGrid
	regexp.MustCompile(`\bid=(\S+)`),            // Exim
	regexp.MustCompile(`<([^<>\s]+@[^<>\s]+)>`), // Microsoft 365, Exchange
	// This pattern matches the replies of Amazon SES and Gmail. Gmail puts a timestamp before the message ID.
	regexp.MustCompile(`(?i)^(?:2\.[0-9]\.[0-9] )?ok:? +(?:[0-9]{10} +)?([0-9a-z][0-9a-z._-]{15,})`),
}
