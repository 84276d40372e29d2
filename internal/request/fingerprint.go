package request

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
)

// covered are the fields that say what is said to whom: another value under
// the same key is another request. The rest say where, when and how, which the
// first copy decides.
var covered = [...]string{"type", "recipient", "data", "entity", "version"}

// digester takes the fields of a request one after the other. An empty field says
// nothing, and is left out.
type digester struct {
	// whole is what all copies must say alike: each field's name, length and text, so that
	// no two requests spell the same.
	whole   []byte
	digests map[string]string
	err     error
}

func (d *digester) text(name, s string) {
	if s != "" {
		d.add(name, func(b []byte) ([]byte, error) { return append(b, s...), nil })
	}
}

func (d *digester) time(name string, t time.Time) {
	if !t.IsZero() {
		d.add(name, func(b []byte) ([]byte, error) { return t.UTC().AppendFormat(b, time.RFC3339Nano), nil })
	}
}

func (d *digester) json(name string, v any) {
	d.add(name, func(b []byte) ([]byte, error) { return appendCanonical(b, v) })
}

// add digests what say appends, and keeps it if it is covered.
func (d *digester) add(name string, say func([]byte) ([]byte, error)) {
	b := binary.BigEndian.AppendUint64(append(d.whole, name...), 0)
	at := len(b)
	b, err := say(b)
	if err != nil {
		d.err = &notifier.Error{Code: notifier.CodeInvalid, Field: name, Message: err.Error()}
		return
	}
	binary.BigEndian.PutUint64(b[at-8:], uint64(len(b)-at))
	sum := sha256.Sum256(b[at:])
	var digest [16]byte
	hex.Encode(digest[:], sum[:8])
	d.digests[name] = string(digest[:])
	if !slices.Contains(covered[:], name) {
		b = b[:len(d.whole)]
	}
	d.whole = b
}

// fingerprint hashes what of a request must be equal in every copy, JSON in
// canonical form, and digests each field so that a difference can be named.
func fingerprint(req *notifier.Request) ([32]byte, map[string]string, error) {
	d := digester{whole: make([]byte, 0, 512), digests: make(map[string]string, 8)}
	d.text("type", req.Type)
	d.text("recipient", req.Recipient)
	if len(req.Data) > 0 {
		d.json("data", req.Data)
	}
	d.text("entity", req.Entity)
	if req.Version != 0 {
		d.text("version", strconv.FormatInt(req.Version, 10))
	}
	if len(req.To) > 0 {
		d.json("to", req.To)
	}
	if len(req.Attachments) > 0 {
		d.attachments(req.Attachments)
	}
	d.text("locale", req.Locale)
	d.text("time_zone", req.TimeZone)
	d.time("send_at", req.SendAt)
	d.time("expires_at", req.ExpiresAt)
	return sha256.Sum256(d.whole), d.digests, d.err
}

// Repeat is what finds the first copy of a request's key in the ledger, and
// makes nothing. It needs no policy: a repeat of what was accepted is success
// whatever has changed since.
func Repeat(req *notifier.Request) (notifier.Intent, error) {
	in := notifier.Intent{Tenant: req.Tenant, Key: req.Key, ReplayOnly: true}
	err := identify(&in, req)
	return in, err
}

// Compare tells two copies of a key apart by the Parts of their intents: differs
// names the fields that make another request of it, ignored the others.
func Compare(now, first map[string]string) (differs, ignored []string) {
	names := map[string]bool{}
	for _, m := range []map[string]string{now, first} {
		for name := range m {
			names[name] = true
		}
	}
	for name := range names {
		switch {
		case now[name] == first[name]:
		case slices.Contains(covered[:], name):
			differs = append(differs, name)
		case now[name] != "":
			// A repeat that leaves out what the first copy said is not at odds with it.
			ignored = append(ignored, name)
		}
	}
	slices.Sort(differs)
	slices.Sort(ignored)
	return differs, ignored
}
