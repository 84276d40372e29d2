package postgres

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/storage/corrupt"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// smallContent is the stored size up to which Transcripts reads content along with its delivery. Larger content is read only
// once it is known to fit.
const smallContent = 2048

// Transcripts is like Notifications, but adds the content and attachments, even if they are secret. It stops after the
// notification that brings their size to maxBytes, and read counts the IDs up to there.
func (l *Ledger) Transcripts(ctx context.Context, tenant string, ids []notifier.ID, maxBytes int) (found []ledger.Transcript, read int, err error) {
	timelines := newTimelines(ids)
	var selected, withLargeContent, withFiles []*timeline
	err = l.readPage(ctx, timelines, smallContent, func(statements *pgx.Batch) {
		for size := 0; read < len(timelines) && size < maxBytes; read++ {
			t := timelines[read]
			if !t.belongsTo(tenant) {
				continue
			}
			size += t.size
			selected = append(selected, t)
			if t.lacksContent {
				withLargeContent = append(withLargeContent, t)
			}
			if t.hasFiles {
				withFiles = append(withFiles, t)
			}
		}
		l.queueByDay(statements, withLargeContent, (*timelineReader).readContents)
		l.queueByDay(statements, withFiles, (*timelineReader).readAttachments)
	})
	if err != nil {
		return nil, 0, err
	}
	// The selection was by stored size, so fewer may fit once they are decompressed.
	found = make([]ledger.Transcript, 0, len(selected))
	size := 0
	for _, t := range selected {
		one, err := l.buildTranscript(ctx, t)
		if err != nil {
			return nil, 0, err
		}
		found = append(found, one)
		size += one.Size()
		if size >= maxBytes {
			return found, slices.Index(timelines, t) + 1, nil
		}
	}
	return found, read, nil
}

func (l *Ledger) buildTranscript(ctx context.Context, t *timeline) (out ledger.Transcript, err error) {
	if out.Notification, err = t.show(); err != nil {
		return out, err
	}
	out.Records = t.records
	for i := range out.Records {
		d := &out.Records[i].Delivery
		switch d.Content, err = l.decompress(ctx, l.reads, d.Content, t.dictionaries[i]); {
		case errors.Is(err, corrupt.Err):
			out.Damaged = true
		case err != nil:
			return out, err
		}
	}
	if out.Attachments, err = attachment.Decode(t.fileList, t.fileData); err != nil {
		out.Damaged = true
	}
	return out, nil
}

func (t *timelineReader) readContents() {
	const find = `SELECT d.ordinal, d.content FROM delivery d WHERE d.nid = s.id AND d.nid BETWEEN $day`
	var ch int
	var content []byte
	t.forEachRow(find, []any{&ch, &content}, func() error {
		r, err := t.current.records.At(ch)
		if err != nil {
			return err
		}
		r.Delivery.Content = content // each scan allocates a new slice
		return nil
	})
}

func (t *timelineReader) readAttachments() {
	const find = `SELECT n.attachments, n.attachment_data FROM notification n WHERE n.nid = s.id AND n.nid BETWEEN $day`
	var list, data []byte
	t.forEachRow(find, []any{&list, &data}, func() error {
		t.current.fileList, t.current.fileData = list, data
		return nil
	})
}
