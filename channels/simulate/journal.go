package simulate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// Entry is a line in the provider log. It records one fully received request.
type Entry struct {
	Time    time.Time `json:"time"`
	Channel string    `json:"channel"`
	// Account identifies the sender of the request, such as the app's bundle ID for APNs,
	// the FCM project, the SMTP user or the name of an email API. For webhooks it is always "default".
	Account string `json:"account"`
	Address string `json:"address"`
	// Delivery and Fence identify the attempt. They come from the request's X-Delivery and
	// X-Attempt headers.
	Delivery string `json:"delivery"`
	Fence    int64  `json:"fence"`
	// Type is the message type, from the request's X-Type header.
	Type string `json:"type,omitempty"`
	// EffectKey is the ID shared by all attempts at a delivery: apns-id, FCM's or Expo's
	// data.notifier_id, Message-ID or webhook-id.
	EffectKey  string `json:"effect_key"`
	CollapseID string `json:"collapse_id"`
	// BodyHash is the SHA-256 of the content, excluding per-attempt values such as an
	// email's X-Attempt header.
	BodyHash string `json:"body_hash"`
	// Title is the push title or email subject.
	Title string `json:"title,omitempty"`
	// Text is the full email, the SMS text or the JSON payload (decrypted for Web Push).
	// It is passed to the Config.Arrived callback and kept in the inbox, but is not written to the log file.
	Text string `json:"-"`
	// Unsubscribe is an email's one-click unsubscribe URL (RFC 8058).
	Unsubscribe string `json:"unsubscribe,omitempty"`
	// Answer is the response, such as "200", "410 Unregistered" or "250", or "none" if
	// it was withheld.
	Answer string `json:"answer"`
	// TookEffect is true if the message was delivered to the recipient.
	TookEffect bool `json:"took_effect"`
	// MayTakeEffect is false only if the response guaranteed that the request was not
	// processed and is safe to retry.
	MayTakeEffect bool `json:"may_take_effect"`
}

// journal writes the log of requests that the simulator receives. A response is sent
// only after its request is logged. Concurrent entries are batched into one write to
// save CPU.
type journal struct {
	path string
	out  io.WriteCloser
	// arrived is an optional callback that receives each entry after it is logged.
	arrived func(Entry)
	keys    keyMemory
	inbox   inbox
	reader  logReader

	mu     sync.Mutex
	queue  []record
	closed bool
	wake   chan struct{}
	ended  chan struct{}
}

type record struct {
	entry Entry
	line  []byte
	// after is called with the result of writing line.
	after func(error)
}

var errJournalClosed = errors.New("the log is closed")

// openJournal opens the log for appending. It removes a partial last line left
// by a killed process; that request never received a response.
func openJournal(path string, wrap func(io.WriteCloser) io.WriteCloser) (*journal, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the provider log: %w", err)
	}
	if err := truncatePartialLine(f); err != nil {
		return nil, errors.Join(fmt.Errorf("repair the provider log %q: %w", path, err), f.Close())
	}
	j := &journal{path: path, out: f, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	if err := j.inbox.restore(f); err != nil {
		return nil, errors.Join(fmt.Errorf("read the provider log %q: %w", path, err), f.Close())
	}
	if wrap != nil {
		j.out = wrap(f)
	}
	go j.run()
	return j, nil
}

func truncatePartialLine(f *os.File) error {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	buf := make([]byte, 4096)
	for end := size; end > 0; {
		start := max(0, end-int64(len(buf)))
		b := buf[:end-start]
		if _, err := f.ReadAt(b, start); err != nil {
			return err
		}
		if i := bytes.LastIndexByte(b, '\n'); i >= 0 {
			return f.Truncate(start + int64(i) + 1)
		}
		end = start
	}
	return f.Truncate(0)
}

// append queues e for the log and calls after once with the result of the write. after normally runs on the log's
// goroutine, so it must not block.
func (j *journal) append(e *Entry, after func(error)) {
	logged := *e
	logged.Time = e.Time.UTC()
	if j.keys.checkAndRecordKey(e) {
		logged.TookEffect = false
	}
	line := logged.appendLine(make([]byte, 0, 512))
	j.mu.Lock()
	if j.closed {
		j.mu.Unlock()
		after(errJournalClosed)
		return
	}
	j.queue = append(j.queue, record{logged, line, after})
	j.mu.Unlock()
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// write appends e and waits until it is written.
func (j *journal) write(e *Entry) error {
	done := make(chan error, 1)
	j.append(e, func(err error) { done <- err })
	return <-done
}

func (j *journal) run() {
	defer close(j.ended)
	var batch []record
	var lines []byte
	for range j.wake {
		j.mu.Lock()
		batch, j.queue = j.queue, batch[:0]
		closed := j.closed
		j.mu.Unlock()
		lines = lines[:0]
		for i := range batch {
			lines = append(lines, batch[i].line...)
		}
		var err error
		if len(lines) > 0 {
			_, err = j.out.Write(lines)
		}
		for i := range batch {
			r := &batch[i]
			if err == nil {
				j.inbox.add(&r.entry)
				if j.arrived != nil {
					j.arrived(r.entry)
				}
			}
			r.after(err)
			batch[i] = record{}
		}
		if closed {
			return
		}
	}
}

// Close flushes queued entries and closes the file.
func (j *journal) Close() error {
	j.mu.Lock()
	j.closed = true
	j.mu.Unlock()
	select {
	case j.wake <- struct{}{}:
	default:
	}
	<-j.ended
	return j.out.Close()
}
