package request

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// identityFields must be equal in a replay and the original request, or else the two are different requests. For the
// other fields, such as addresses and times, the original value applies.
var identityFields = [...]string{"type", "recipient", "data", "entity", "version", "cancel"}

// digester hashes the fields of a request. Empty fields are omitted.
type digester struct {
	// identity holds each identity field's name, length and value. The lengths keep adjacent fields
	// from running together.
	identity []byte
	digests  map[string]string
	err      error
}

func (d *digester) addText(name, s string) {
	if s != "" {
		d.addField(name, func(b []byte) ([]byte, error) { return append(b, s...), nil })
	}
}

func (d *digester) addTime(name string, t time.Time) {
	if !t.IsZero() {
		d.addField(name, func(b []byte) ([]byte, error) { return t.UTC().AppendFormat(b, time.RFC3339Nano), nil })
	}
}

func (d *digester) addJSON(name string, v any) {
	d.addField(name, func(b []byte) ([]byte, error) { return appendCanonical(b, v) })
}

// addAttachments digests files without copying their contents.
func (d *digester) addAttachments(files []notifier.Attachment) {
	d.addField("attachments", func(b []byte) ([]byte, error) {
		for _, f := range files {
			b = fmt.Appendf(b, "%x %x %x %x\n", f.Filename, f.ContentType, f.ContentID, sha256.Sum256(f.Content))
		}
		return b, nil
	})
}

// addField hashes the value that appendValue appends, and keeps it in d.identity if it is an
// identity field.
func (d *digester) addField(name string, appendValue func([]byte) ([]byte, error)) {
	b := binary.BigEndian.AppendUint64(append(d.identity, name...), 0)
	at := len(b)
	b, err := appendValue(b)
	if err != nil {
		d.err = &notifier.Error{Code: notifier.CodeInvalid, Field: name, Message: err.Error()}
		return
	}
	binary.BigEndian.PutUint64(b[at-8:], uint64(len(b)-at))
	sum := sha256.Sum256(b[at:])
	var digest [16]byte
	hex.Encode(digest[:], sum[:8])
	d.digests[name] = string(digest[:])
	if !slices.Contains(identityFields[:], name) {
		b = b[:len(d.identity)]
	}
	d.identity = b
}

// computeFingerprint returns the hash of a request's identity fields, and a hash of each field so that an error can
// name those that differ. Ledgers store these hashes, so the algorithm must never change.
func computeFingerprint(req *notifier.Request) ([32]byte, map[string]string, error) {
	d := digester{identity: make([]byte, 0, 256), digests: make(map[string]string, 8)}
	d.addText("type", req.Type)
	d.addText("recipient", req.Recipient)
	if len(req.Data) > 0 {
		d.addJSON("data", req.Data)
	}
	d.addText("entity", req.Entity)
	if req.Version != 0 {
		d.addText("version", strconv.FormatInt(req.Version, 10))
	}
	if req.Cancel {
		d.addText("cancel", "true")
	}
	if len(req.To) > 0 {
		d.addJSON("to", req.To)
	}
	if len(req.Attachments) > 0 {
		d.addAttachments(req.Attachments)
	}
	d.addText("locale", req.Locale)
	d.addText("time_zone", req.TimeZone)
	d.addTime("send_at", req.SendAt)
	d.addTime("expires_at", req.ExpiresAt)
	return sha256.Sum256(d.identity), d.digests, d.err
}

// ReplayIntent returns an intent that looks up the request's idempotency key without storing anything. It
// needs no policy, because a replay succeeds even if the policy has changed.
func ReplayIntent(req *notifier.Request) (ledger.Intent, error) {
	in := ledger.Intent{Tenant: req.Tenant, Key: req.Key, ReplayOnly: true}
	err := setFingerprint(&in, req)
	return in, err
}

// Compare compares the field hashes (Intent.Parts) of a request with those of the first request that used its
// idempotency key. It returns the fields that differ: identity fields in differs, and the others in ignored.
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
		case slices.Contains(identityFields[:], name):
			differs = append(differs, name)
		case now[name] != "":
			// A field that the replay omits is not reported.
			ignored = append(ignored, name)
		}
	}
	slices.Sort(differs)
	slices.Sort(ignored)
	return differs, ignored
}

// setFingerprint sets the intent's fingerprints. A null template variable counts as omitted, because some JSON
// libraries write null where others omit the field. Notifications stored by earlier releases have a fingerprint that
// distinguishes the two, so that one is also computed.
func setFingerprint(in *ledger.Intent, req *notifier.Request) (err error) {
	lean := *req
	if data, had := withoutNulls(req.Data); had {
		lean.Data, _ = data.(map[string]any)
		if in.FormerFingerprint, _, err = computeFingerprint(req); err != nil {
			return err
		}
	}
	in.Fingerprint, in.Parts, err = computeFingerprint(&lean)
	return err
}

// withoutNulls removes null members from objects at any depth, and reports whether it found any.
// Nulls in arrays remain. It does not modify v.
func withoutNulls(v any) (lean any, had bool) {
	switch v := v.(type) {
	case map[string]any:
		kept := v
		for name, below := range v {
			less, some := withoutNulls(below)
			if below != nil && !some {
				continue
			}
			if !had {
				kept, had = maps.Clone(v), true
			}
			if kept[name] = less; below == nil {
				delete(kept, name)
			}
		}
		return kept, had
	case []any:
		kept := v
		for i := range v {
			if less, some := withoutNulls(v[i]); some {
				if !had {
					kept, had = slices.Clone(v), true
				}
				kept[i] = less
			}
		}
		return kept, had
	}
	return v, false
}

// appendCanonical appends v as canonical JSON (RFC 8785), except that integers keep all
// their digits. Stored fingerprints depend on these exact bytes.
func appendCanonical(b []byte, v any) ([]byte, error) {
	if plain, ok := appendPlain(b, v); ok {
		return plain, nil
	}
	encoded, err := json.Marshal(v)
	value := jsontext.Value(encoded)
	if err == nil {
		err = value.Canonicalize(jsontext.CanonicalizeRawInts(false))
	}
	if err != nil {
		return nil, fmt.Errorf("the value is not JSON: %w", err)
	}
	return append(b, value...), nil
}
