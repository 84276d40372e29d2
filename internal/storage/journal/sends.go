package journal

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/notifier/notifier"
)

// An entry of PartSends is a sequence of items, each of which starts with a Kind or one of these bytes. An item does not
// depend on the others, so entries can be joined.
const (
	versionItem = 'v'
	doubtItem   = 'd'
	drainedItem = 'b'
)

// These are the bits of a record's flags.
const (
	redriveFlag = 1 << iota
	wholeFlag
	// sentFlag stands for the State sent, which most results have.
	sentFlag
	// textFlag is set if State, Reason and By follow.
	textFlag
)

// Sends is a decoded entry of PartSends.
type Sends struct {
	Records  []Record
	Versions []Version
	Doubts   []Doubt
	// Drained lists the backlogs that have ended. See Change.Backlog.
	Drained []time.Time
}

// Append appends r's encoding to b. A send takes about 48 bytes.
func (r *Record) Append(b []byte) []byte {
	var flags byte
	if r.Redrive {
		flags |= redriveFlag
	}
	if r.Whole {
		flags |= wholeFlag
	}
	switch {
	case r.State == notifier.StateSent && r.Reason == "" && r.By == "":
		flags |= sentFlag
	case r.State != "" || r.Reason != "" || r.By != "":
		flags |= textFlag
	}
	accepted := r.ID.Notification.Time()
	b = append(b, byte(r.Kind), flags, r.Hop)
	b = append(b, r.ID.Notification[:]...)
	b = binary.AppendVarint(b, int64(r.ID.Ordinal))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Key))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Effect))
	b = binary.BigEndian.AppendUint32(b, r.Attempt)
	b = binary.AppendVarint(b, r.At.UnixMilli()-accepted.UnixMilli())
	b = binary.AppendVarint(b, r.KeyExpiry.Unix()-accepted.Unix())
	if flags&textFlag != 0 {
		b = appendText(appendText(appendText(b, string(r.State)), string(r.Reason)), r.By)
	}
	return b
}

// Append appends v's encoding to b. It omits Cancels, because a cancellation is a choice.
func (v *Version) Append(b []byte) []byte {
	return binary.AppendVarint(appendText(append(b, versionItem), string(v.Entity)), v.Number)
}

// Append appends d's encoding to b.
func (d *Doubt) Append(b []byte) []byte {
	return binary.AppendVarint(binary.AppendVarint(append(b, doubtItem), d.From.UnixMilli()), d.To.UnixMilli())
}

// AppendDrained appends to b that the backlog since a time has reached the journal.
func AppendDrained(b []byte, since time.Time) []byte {
	return binary.AppendVarint(append(b, drainedItem), since.UnixMicro())
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

// DecodeSends decodes an entry. With ErrDamaged, it returns the items before the damage.
func DecodeSends(data []byte) (all Sends, err error) {
	for d := (decoder{rest: data}); len(d.rest) > 0; {
		before := all
		switch kind := d.take(1)[0]; Kind(kind) {
		case Permit, Unsent, Result, Receipt, Cancel, Resolution, Erasure:
			all.Records = append(all.Records, d.record(Kind(kind)))
		case versionItem:
			all.Versions = append(all.Versions, Version{Entity: []byte(d.text()), Number: d.number()})
		case doubtItem:
			all.Doubts = append(all.Doubts, Doubt{From: time.UnixMilli(d.number()).UTC(), To: time.UnixMilli(d.number()).UTC()})
		case drainedItem:
			all.Drained = append(all.Drained, time.UnixMicro(d.number()).UTC())
		default:
			d.failed = true
		}
		if d.failed {
			return before, fmt.Errorf("%w: an entry is malformed", ErrDamaged)
		}
	}
	return all, nil
}

// decoder returns zeros once it has failed.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) record(kind Kind) Record {
	header := d.take(2)
	flags := header[0]
	r := Record{Kind: kind, Hop: header[1], Redrive: flags&redriveFlag != 0, Whole: flags&wholeFlag != 0}
	r.ID.Notification = notifier.ID(d.take(len(notifier.ID{})))
	r.ID.Ordinal = uint16(d.number() & math.MaxUint16)
	r.Key = Digest(binary.BigEndian.Uint64(d.take(8)))
	r.Effect = Digest(binary.BigEndian.Uint64(d.take(8)))
	r.Attempt = binary.BigEndian.Uint32(d.take(4))
	accepted := r.ID.Notification.Time()
	r.At = time.UnixMilli(accepted.UnixMilli() + d.number()).UTC()
	r.KeyExpiry = time.Unix(accepted.Unix()+d.number(), 0).UTC()
	if flags&sentFlag != 0 {
		r.State = notifier.StateSent
	}
	if flags&textFlag != 0 {
		r.State = notifier.State(d.text())
		r.Reason = notifier.Reason(d.text())
		r.By = d.text()
	}
	return r
}

func (d *decoder) take(n int) []byte {
	if len(d.rest) < n {
		d.failed = true
		return make([]byte, n)
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}

func (d *decoder) number() int64 {
	value, size := binary.Varint(d.rest)
	if size <= 0 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[size:]
	return value
}

func (d *decoder) text() string {
	size := d.number()
	if size < 0 || size > int64(len(d.rest)) {
		d.failed = true
		return ""
	}
	return string(d.take(int(size)))
}
