package sqlite

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/compression"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// smallContent is the stored size up to which Transcripts reads content along with its delivery. Larger content is read
// only once it is known to fit.
const smallContent = 2048

// Transcripts is like Notifications, but adds the content and attachments, even if they are secret. It stops after the
// notification that brings their size to maxBytes, and read counts the IDs up to there.
func (l *Ledger) Transcripts(ctx context.Context, tenant string, ids []notifier.ID, maxBytes int) (found []ledger.Transcript, read int, err error) {
	timelines := newTimelines(ids)
	found = make([]ledger.Transcript, 0, len(ids))
	err = l.inPageSnapshot(ctx, func(r *timelineReader) error {
		r.maxContent = smallContent
		if err := r.read(timelines); err != nil {
			return err
		}
		for size := 0; read < len(timelines) && size < maxBytes; read++ {
			if !timelines[read].belongsTo(tenant) {
				continue
			}
			one, err := l.readTranscript(r, timelines[read])
			if err != nil {
				return err
			}
			size += one.Size()
			found = append(found, one)
		}
		return nil
	})
	if err != nil {
		return nil, 0, fmt.Errorf("read notifications: %w", err)
	}
	return found, read, nil
}

func (l *Ledger) readTranscript(r *timelineReader, t *timeline) (out ledger.Transcript, err error) {
	r.yielder.yieldIfDue()
	if out.Notification, err = t.show(); err != nil {
		return out, err
	}
	out.Records = t.records
	for i := range t.records {
		d := &t.records[i].Delivery
		if t.rows[i].hasContent && d.Content == nil {
			if d.Content, err = r.readContent(t.rows[i].number); err != nil {
				return out, err
			}
		}
		dictionary, err := loadDictionary(r.conn, &l.codec, t.rows[i].dictionary)
		if err != nil {
			return out, err
		}
		if d.Content, err = l.codec.Decompress(compression.Value{Bytes: d.Content, Dictionary: dictionary}); err != nil {
			out.Damaged = true
		}
	}
	if !t.hasFiles {
		return out, nil
	}
	stored, err := r.conn.queryRow(`SELECT list, data FROM attachment WHERE nid = ?`, t.id[:])
	if stored == nil {
		return out, errOrMissing(err)
	}
	if out.Attachments, err = attachment.Decode(stored.bytes(0), stored.bytes(1)); err != nil {
		out.Damaged = true
	}
	return out, nil
}
