package simulate

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"mime"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// ofAccount matches replies that report an account error, such as an exceeded
// quota, an unauthorized sender or denied relaying.
var ofAccount = lazyregexp.New(`^5\.(?:4\.5|1\.90|7\.60) |(?i)relay|quota|not verified|suspended|too many requests`)

// deferral matches temporary SMTP errors (4xx) that state why the email was declined,
// such as a rate limit or a full mailbox.
var deferral = lazyregexp.New(`^4\.[127]\.|(?i)gr[ae]ylist|throttl|limit|too many|full`)

var errTooBig = errors.New("message too large")

// handleData handles the SMTP DATA command. An email counts as received once the "." line
// that ends it is read.
func (c *smtpConn) handleData() error {
	if len(c.rcpts) == 0 {
		return c.reply("503 5.5.1 RCPT first")
	}
	if f := c.takeFault(StageData, c.rcpts[0], ""); f != nil {
		return c.replyFault(f)
	}
	if err := c.reply("354 End data with <CR><LF>.<CR><LF>"); err != nil {
		return err
	}
	m := &mail{raw: c.buffer[:0]}
	defer func() { c.typ, c.buffer = "", m.raw }()
	if err := c.readMail(m); errors.Is(err, errTooBig) {
		c.reset()
		return c.reply("552 5.3.4 Message too big or line too long")
	} else if err != nil {
		return err
	}
	rcpts := c.rcpts
	c.s.srv.notifyWatcher(func() *Request {
		return &Request{Channel: channelEmail, Target: c.from + " " + strings.Join(rcpts, " "), Body: bytes.Clone(m.raw), Delivery: m.delivery}
	})
	c.reset()
	return c.finishMail(m, rcpts)
}

// mail holds the recorded parts of an email.
type mail struct {
	hash                                  [32]byte
	messageID, delivery, attempt, subject string
	size                                  int
	raw                                   []byte
	// unsubscribe is the List-Unsubscribe header. oneClick is true if
	// List-Unsubscribe-Post enables one-click unsubscribe.
	unsubscribe string
	oneClick    bool
}

func (m *mail) unsubscribeURL() string {
	for each := range strings.SplitSeq(m.unsubscribe, ",") {
		each = strings.TrimSpace(each)
		if u, ok := strings.CutPrefix(each, "<http"); ok && m.oneClick && strings.HasSuffix(u, ">") {
			return "http" + strings.TrimSuffix(u, ">")
		}
	}
	return ""
}

func (m *mail) parseHeaderLine(line string) {
	name, value, _ := strings.Cut(line, ":")
	value = strings.TrimSpace(value)
	switch strings.ToLower(name) {
	case "message-id":
		m.messageID = value
	case "x-delivery":
		m.delivery = value
	case "x-attempt":
		m.attempt = value
	case "subject":
		m.subject = value
	case "list-unsubscribe":
		m.unsubscribe = value
	case "list-unsubscribe-post":
		m.oneClick = value == "List-Unsubscribe=One-Click"
	}
}

// readMail reads an email up to the "." line that ends it (RFC 5321 section 4.5.2). It
// reads to the end even if the email exceeds the size limit.
func (c *smtpConn) readMail(m *mail) error {
	sum := sha256.New()
	inHeader, tooBig, subject := true, false, false
	for {
		line, err := c.readContentLine()
		switch {
		case errors.Is(err, errTooBig):
			tooBig = true
			continue
		case err != nil:
			return err
		case bytes.Equal(line, []byte(".\r\n")):
			sum.Sum(m.hash[:0])
			if tooBig || m.size > maxMail {
				return errTooBig
			}
			return nil
		}
		line = bytes.TrimPrefix(line, []byte("."))
		// notifier sends this line only to a server that offers X-NOTIFIER-TYPE. It is not part of the email.
		if typ, ok := bytes.CutPrefix(line, []byte("X-Notifier-Type:")); ok && m.size == 0 {
			c.typ = string(bytes.TrimSpace(typ))
			continue
		}
		if m.size += len(line); m.size <= maxMail {
			m.raw = append(m.raw, line...)
		}
		text := strings.TrimRight(string(line[:min(len(line), maxMailLine)]), "\r\n")
		if inHeader {
			if subject = subject && strings.HasPrefix(text, " "); subject {
				m.subject += text
			} else {
				m.parseHeaderLine(text)
				subject = strings.HasPrefix(strings.ToLower(text), "subject:")
			}
			if text == "" {
				inHeader = false
				if c.takeFault(StageContent, c.rcpts[0], m.delivery) != nil {
					return errEnd
				}
			} else if strings.HasPrefix(strings.ToLower(text), "x-attempt:") {
				continue
			}
		}
		sum.Write(line)
	}
}

// readContentLine reads a line, including its terminator. It discards a line longer
// than maxMailLine and returns errTooBig.
func (c *smtpConn) readContentLine() ([]byte, error) {
	if err := c.nc.SetReadDeadline(time.Now().Add(smtpIdle)); err != nil {
		return nil, err
	}
	line, err := c.in.ReadSlice('\n')
	for errors.Is(err, bufio.ErrBufferFull) {
		if _, err = c.in.ReadSlice('\n'); err == nil {
			return nil, errTooBig
		}
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if err == nil && len(line) > maxMailLine {
		return nil, errTooBig
	}
	return line, err
}

// finishMail logs one entry per recipient and sends the reply.
func (c *smtpConn) finishMail(m *mail, rcpts []string) error {
	f := c.takeFault(StageDot, rcpts[0], m.delivery)
	took, may, answer := true, true, "250"
	if f != nil {
		took, may, answer = f.effectAtFinalDot()
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(m.subject)
	if err != nil {
		subject = m.subject
	}
	fence, _ := strconv.ParseInt(m.attempt, 10, 64) // 0 if the header is missing
	text := string(m.raw)
	for _, r := range rcpts {
		e := &Entry{Time: time.Now(), Channel: channelEmail, Account: c.user, Address: r, Type: c.typ, Text: text,
			Delivery: m.delivery, Fence: fence, EffectKey: strings.Trim(m.messageID, "<>"), BodyHash: hex.EncodeToString(m.hash[:]),
			Title: subject, Unsubscribe: m.unsubscribeURL(), Answer: answer, TookEffect: took, MayTakeEffect: may}
		if err := c.s.srv.journal.write(e); err != nil {
			return err
		}
	}
	const ok = "250 2.0.0 Ok: queued"
	if f == nil {
		return c.reply(ok)
	}
	return c.injectFinalDotFault(f, ok)
}

// effectAtFinalDot returns Entry.TookEffect, MayTakeEffect and Answer for a complete email under fault f.
func (f *Fault) effectAtFinalDot() (took, may bool, answer string) {
	switch f.Kind {
	case FaultStatus, FaultReply:
		// A 4xx reply without a specific reason does not rule out delivery, because it could
		// come from a proxy that has already forwarded the email.
		declined := f.Status == 452 || f.Status/100 == 4 && deferral.MatchString(f.Reason) || ofAccount.MatchString(f.Reason)
		return f.takesEffect(f.Status/100 == 2), !declined, f.smtpReply()
	case FaultDelay, FaultSlowDot, FaultAcceptThenClose:
		return f.takesEffect(true), true, "250"
	case FaultTruncate:
		return f.takesEffect(true), true, "250 truncated"
	case FaultHang, FaultDropReply, FaultDropBefore, FaultDeadToken, FaultCutHeaders, FaultMalformed, FaultRedirect,
		FaultRSTStream, FaultGoAway, FaultCloseBeforeDot, FaultCloseAfterDot, FaultTerse, FaultReceipt:
	}
	return f.takesEffect(true), true, "none"
}

func (c *smtpConn) injectFinalDotFault(f *Fault, ok string) error {
	switch f.Kind {
	case FaultStatus, FaultReply:
		return c.replyFault(f)
	case FaultDelay, FaultSlowDot:
		if !c.s.srv.sleep(f.Delay) {
			return errEnd
		}
		return c.reply(ok)
	case FaultHang:
		c.s.srv.sleep(-1)
	case FaultTruncate:
		_, err := io.WriteString(c.nc, "25")
		return errors.Join(err, errEnd)
	case FaultAcceptThenClose:
		return errors.Join(c.reply(ok), errEnd)
	case FaultDropReply, FaultDropBefore, FaultDeadToken, FaultCutHeaders, FaultMalformed, FaultRedirect,
		FaultRSTStream, FaultGoAway, FaultCloseBeforeDot, FaultCloseAfterDot, FaultTerse, FaultReceipt:
	}
	return errEnd
}
