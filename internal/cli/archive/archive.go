// Package archive appends the deliveries that have changed since its last run to a directory of JSON Lines files.
package archive

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/cli/draft"
	"github.com/notifier/notifier/internal/engine/request"
)

// Fetch returns the body of GET /v1/changes.
type Fetch func(ctx context.Context, since time.Time, cursor string) ([]byte, error)

// Result describes a complete run.
type Result struct {
	// File is the day's file, which exists unless the day has no record yet.
	File     string
	Appended int
	// Expired and Damaged count the deliveries whose content no run has archived.
	Expired, Damaged int
	// Deleted is true if retention may have deleted notifications since the last run.
	Deleted bool
}

// page is calls.ChangePage with the records as the server wrote them.
type page struct {
	Deliveries []jsontext.Value `json:"deliveries"`
	Next       string           `json:"next_cursor"`
	AsOf       time.Time        `json:"as_of"`
	RestoredAt time.Time        `json:"restored_at"`
	GapStart   time.Time        `json:"gap_start"`
	KeptSince  time.Time        `json:"kept_since"`
	Tenant     string           `json:"tenant"`
	Types      []string         `json:"types"`
	Region     string           `json:"region"`
}

// record has the fields of a request.Record that tell whether it is new.
type record struct {
	Delivery  string           `json:"delivery"`
	State     string           `json:"state"`
	EndedAt   time.Time        `json:"ended_at"`
	ChangedAt time.Time        `json:"changed_at"`
	Attempts  []struct{}       `json:"attempts"`
	Receipts  []struct{}       `json:"receipts"`
	Omitted   request.Omission `json:"content_omitted"`
}

const fingerprintSize = 8

type fingerprint = [fingerprintSize]byte

// fingerprint ignores the content, whose expiry is no change.
func (r *record) fingerprint() fingerprint {
	sum := sha256.Sum256(fmt.Append(nil, r.Delivery, " ", r.State, " ", r.ChangedAt.UnixMicro(), len(r.Attempts), len(r.Receipts)))
	return fingerprint(sum[:])
}

// errNotChanges keeps any other JSON from looking like a period without changes.
var errNotChanges = errors.New("the response is not an export; check that the server runs this version of notifier")

// Run archives the changes since the last run, and calls progress with the number of appended records. Concurrent runs take
// turns. A run that fails changes nothing, or leaves records that the next one repeats.
func Run(ctx context.Context, dir string, fetch Fetch, progress func(appended int)) (Result, error) {
	if err := draft.EnsureDir(dir); err != nil {
		return Result{}, err
	}
	path := filepath.Join(dir, positionFile)
	next, err := draft.Begin(ctx, path)
	if err != nil {
		return Result{}, err
	}
	defer next.Discard()
	r := &run{fetch: fetch, progress: progress}
	if r.position, err = readPosition(path); err != nil {
		return Result{}, err
	}
	r.previous = r.position.lastRun()
	first, err := r.readFirstPage(ctx)
	if err != nil {
		return Result{}, err
	}
	r.File = filepath.Join(dir, first.AsOf.UTC().Format(time.DateOnly)+".jsonl")
	r.Deleted = !r.previous.IsZero() && r.previous.Before(first.KeptSince)

	day, err := draft.Begin(ctx, filepath.Join(dir, "day"))
	if err != nil {
		return Result{}, err
	}
	defer day.Discard()
	if err := r.writeDay(ctx, day, first); err != nil {
		return Result{}, err
	}
	r.position.advance(first, r.recent)
	if err := errors.Join(json.MarshalWrite(next, &r.position), next.Sync()); err != nil {
		return Result{}, err
	}
	if r.Appended > 0 {
		if err := day.Commit(r.File); err != nil {
			return Result{}, err
		}
	}
	// Crash here: the next run repeats the records.
	return r.Result, next.Commit(path)
}

type run struct {
	Result
	fetch    Fetch
	progress func(appended int)
	position position
	// previous is the time of the last run, even if the position was rewound.
	previous time.Time
	// recent is the next position.Recent.
	recent []byte
}

func (r *run) readPage(ctx context.Context, cursor string) (*page, error) {
	body, err := r.fetch(ctx, r.position.since(), cursor)
	if err != nil {
		return nil, err
	}
	var p page
	if err := json.Unmarshal(body, &p, jsontext.AllowDuplicateNames(true)); err != nil || p.AsOf.IsZero() {
		return nil, errNotChanges
	}
	return &p, nil
}

func (r *run) readFirstPage(ctx context.Context) (*page, error) {
	first, err := r.readPage(ctx, "")
	if err != nil {
		return nil, err
	}
	if err := r.position.checkSource(first); err != nil || !r.position.rewind(first) {
		return first, err
	}
	// The restored ledger can show an earlier state than the archive, which must then follow it.
	r.position.Recent = nil
	return r.readPage(ctx, "")
}

// writeDay writes the day's earlier records and the new ones. Appending to the file itself could leave half a line.
func (r *run) writeDay(ctx context.Context, day *draft.File, first *page) (err error) {
	archived := make(map[fingerprint]bool, len(r.position.Recent)/fingerprintSize)
	for f := range slices.Chunk(r.position.Recent, fingerprintSize) {
		archived[fingerprint(f)] = true
	}
	w := bufio.NewWriterSize(day, 1<<20)
	for p := first; ; {
		for _, line := range p.Deliveries {
			var d record
			if err := json.Unmarshal(line, &d, jsontext.AllowDuplicateNames(true)); err != nil {
				return errNotChanges
			}
			f := d.fingerprint()
			if !d.ChangedAt.Before(first.AsOf.Add(-overlap)) && len(r.recent) < maxRecent*fingerprintSize {
				r.recent = append(r.recent, f[:]...)
			}
			if archived[f] {
				continue
			}
			if r.Appended == 0 {
				if err := copyEarlierRecords(day, r.File); err != nil {
					return err
				}
			}
			r.count(&d)
			_, _ = w.Write(line) // a bufio.Writer keeps its first error
			if err := w.WriteByte('\n'); err != nil {
				return err
			}
		}
		r.progress(r.Appended)
		if p.Next == "" {
			return w.Flush()
		}
		if p, err = r.readPage(ctx, p.Next); err != nil {
			return err
		}
	}
}

func (r *run) count(d *record) {
	r.Appended++
	if d.EndedAt.Before(r.previous) { // an earlier run has its content, or has reported it
		return
	}
	if d.Omitted == request.OmittedExpired {
		r.Expired++
	}
	if d.Omitted == request.OmittedDamaged {
		r.Damaged++
	}
}

func copyEarlierRecords(day *draft.File, path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if _, err := io.Copy(day.File, f); err != nil {
		return err
	}
	return day.KeepAccess(info)
}
