package simulate

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"
)

// SMTP server limits (RFC 5321 section 4.5.3.1). maxMail is advertised as SIZE.
const (
	maxSMTPLine   = 2048
	maxMailLine   = 1000
	maxMail       = 40 << 20
	smtpIdle      = 5 * time.Minute
	maxRecipients = 100
)

type smtpServer struct {
	srv *Server
	tls *tls.Config
}

func newSMTPServer(s *Server, cert tls.Certificate) *smtpServer {
	return &smtpServer{srv: s, tls: &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}}
}

// smtpConn is an SMTP session.
type smtpConn struct {
	s      *smtpServer
	nc     net.Conn
	in     *bufio.Reader
	secure bool
	terse  bool   // replies have no text
	user   string // empty before AUTH
	sender bool   // MAIL was accepted
	from   string // argument of MAIL
	rcpts  []string
	typ    string // the email's message type, once its headers are read
	buffer []byte // reused for each email
}

var errEnd = errors.New("SMTP session ended")

func (s *smtpServer) serveConn(nc net.Conn) {
	c := &smtpConn{s: s, nc: nc, in: bufio.NewReaderSize(nc, maxSMTPLine)}
	f := c.takeFault(StageConnect, "", "")
	if c.terse = f != nil && f.Kind == FaultTerse; f != nil && !c.terse {
		_ = c.replyFault(f)
		return
	}
	if c.reply("220 localhost ESMTP notifier simulate") != nil {
		return
	}
	for {
		line, err := c.readLine()
		if err != nil {
			return
		}
		if err := c.handleCommand(line); err != nil {
			return
		}
	}
}

func (c *smtpConn) takeFault(stage, address, delivery string) *Fault {
	return c.s.srv.faults.takeMatching(requestAttrs{channel: channelEmail, address: address, delivery: delivery, typ: c.typ, stage: stage})
}

func (c *smtpConn) readLine() (string, error) {
	if err := c.nc.SetReadDeadline(time.Now().Add(smtpIdle)); err != nil {
		return "", err
	}
	b, err := c.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		_ = c.reply("500 5.5.2 Line too long")
	}
	return strings.TrimRight(string(b), "\r\n"), err
}

func (c *smtpConn) reply(lines ...string) error {
	if c.terse {
		lines = stripReplyText(lines)
	}
	_, err := io.WriteString(c.nc, strings.Join(lines, "\r\n")+"\r\n")
	return err
}

// stripReplyText strips the text from an SMTP reply, leaving only the status code, as RFC
// 5321 section 4.2 allows. A reply to EHLO keeps its list of extensions and gains a
// last line with only the code.
func stripReplyText(lines []string) []string {
	last := len(lines) - 1
	code, text := lines[last][:3], lines[last][4:]
	if last == 0 {
		return []string{code}
	}
	return append(slices.Clone(lines[:last]), code+"-"+text, code)
}

// replyFault sends f's reply. A 421 ends the session (RFC 5321 section 3.8).
func (c *smtpConn) replyFault(f *Fault) error {
	if err := c.reply(f.smtpReply()); err != nil {
		return err
	}
	if f.Status == 421 {
		return errEnd
	}
	return nil
}

func (f *Fault) smtpReply() string {
	reason := f.Reason
	if reason == "" {
		reason = fmt.Sprintf("%d.0.0 Simulated", f.Status/100)
	}
	return fmt.Sprintf("%d %s", f.Status, reason)
}

func (c *smtpConn) handleCommand(line string) error {
	verb, arg, _ := strings.Cut(line, " ")
	switch strings.ToUpper(verb) {
	case "EHLO":
		c.reset()
		return c.reply(c.extensions()...)
	case "HELO":
		c.reset()
		return c.reply("250 localhost")
	case "STARTTLS":
		return c.startTLS()
	case "AUTH":
		return c.handleAuth(arg)
	case "MAIL":
		return c.handleMail(arg)
	case "RCPT":
		return c.handleRcpt(arg)
	case "DATA":
		return c.handleData()
	case "RSET":
		c.reset()
		return c.reply("250 2.0.0 Ok")
	case "NOOP":
		return c.reply("250 2.0.0 Ok")
	case "QUIT":
		return errors.Join(c.reply("221 2.0.0 Bye"), errEnd)
	}
	return c.reply("500 5.5.1 Unknown command")
}

func (c *smtpConn) reset() { c.sender, c.rcpts = false, nil }

func (c *smtpConn) extensions() []string {
	lines := []string{"250-localhost", "250-8BITMIME", "250-ENHANCEDSTATUSCODES", "250-X-NOTIFIER-TYPE", fmt.Sprintf("250-SIZE %d", maxMail)}
	if !c.secure {
		return append(lines, "250 STARTTLS") // AUTH requires TLS
	}
	return append(lines, "250 AUTH "+authPlain+" "+authLogin+" "+authXOAuth2)
}

func (c *smtpConn) startTLS() error {
	if c.secure {
		return c.reply("503 5.5.1 TLS already active")
	}
	if err := c.reply("220 2.0.0 Go ahead"); err != nil {
		return err
	}
	t := tls.Server(c.nc, c.s.tls)
	if err := t.Handshake(); err != nil {
		return err
	}
	// Discard buffered plaintext and session state (RFC 3207 section 4.2).
	c.nc, c.in, c.secure = t, bufio.NewReaderSize(t, maxSMTPLine), true
	c.user = ""
	c.reset()
	return nil
}

func (c *smtpConn) handleMail(arg string) error {
	if f := c.takeFault(StageMail, "", ""); f != nil {
		return c.replyFault(f)
	}
	_, params, ok := parsePath(arg, "FROM:")
	size := 0
	for p := range strings.FieldsSeq(params) {
		if _, err := fmt.Sscanf(strings.ToUpper(p), "SIZE=%d", &size); err == nil && size > maxMail {
			return c.reply("552 5.3.4 Message too big")
		}
	}
	switch {
	case !c.secure:
		return c.reply("530 5.7.0 Must issue a STARTTLS command first")
	case c.user == "":
		return c.reply("530 5.7.0 Authentication required")
	case c.sender:
		return c.reply("503 5.5.1 Transaction already in progress")
	case !ok:
		return c.reply("501 5.5.4 Expected MAIL FROM:<address>")
	}
	c.sender, c.from = true, arg
	return c.reply("250 2.1.0 Ok")
}

func (c *smtpConn) handleRcpt(arg string) error {
	address, _, ok := parsePath(arg, "TO:")
	switch {
	case !c.sender:
		return c.reply("503 5.5.1 MAIL first")
	case !ok || !strings.Contains(address, "@"):
		return c.reply("501 5.1.3 Bad recipient address syntax")
	case len(c.rcpts) == maxRecipients:
		return c.reply("452 4.5.3 Too many recipients")
	}
	if f := c.takeFault(StageRcpt, address, ""); f != nil {
		return c.failRcpt(f)
	}
	c.rcpts = append(c.rcpts, address)
	return c.reply("250 2.1.5 Ok")
}

func (c *smtpConn) failRcpt(f *Fault) error {
	if f.Kind == FaultDropBefore {
		return errEnd
	}
	if f.Kind == FaultDeadToken {
		return c.reply("550 5.1.1 The email account that you tried to reach does not exist")
	}
	return c.replyFault(f)
}

// parsePath parses a MAIL or RCPT argument such as "FROM:<a@b> PARAMS".
func parsePath(arg, prefix string) (address, params string, ok bool) {
	if len(arg) < len(prefix) || !strings.EqualFold(arg[:len(prefix)], prefix) {
		return "", "", false
	}
	rest, ok := strings.CutPrefix(strings.TrimLeft(arg[len(prefix):], " "), "<")
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, ">")
}
