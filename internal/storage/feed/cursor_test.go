package feed

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// Clients store cursors, so their format must not change.
func TestPositionString(t *testing.T) {
	t.Parallel()
	if got, want := (Position{Sequence: 26, Tag: 255}).String(), "evt_000000000000001a00000000000000ff"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSeek_ValidOrExpiredCursor(t *testing.T) {
	t.Parallel()
	event := func(sequence int64) Position { return Position{Sequence: sequence, Tag: 100 + sequence} }
	retained := Bounds{Trimmed: event(2), Head: 5}
	const invalid, pastRetention, otherFeed = "invalid", "past retention", "another feed"
	wantErrors := map[string]error{
		invalid:       &notifier.Error{Code: notifier.CodeInvalid, Field: "cursor", Message: `must be a next_cursor, an event ID or "latest"`},
		pastRetention: expiredCursorError("events after this cursor are past retention"),
		otherFeed:     expiredCursorError("the cursor belongs to another feed, or the ledger was restored from a backup"),
	}
	for _, c := range []struct {
		name   string
		bounds Bounds
		cursor string
		want   Position
		err    string
	}{
		{"oldest", retained, Oldest, event(2), ""},
		{"latest", retained, Latest, event(5), ""},
		{"latest of a new feed", Bounds{}, Latest, Position{}, ""},
		{"latest after every event was deleted", Bounds{Trimmed: event(5), Head: 5}, Latest, event(5), ""},
		{"start of a feed", Bounds{Head: 5}, Position{}.String(), Position{}, ""},
		{"last deleted event", retained, event(2).String(), event(2), ""},
		{"first retained event", retained, event(3).String(), event(3), ""},
		{"newest event", retained, event(5).String(), event(5), ""},
		{"earlier deleted event", retained, event(1).String(), Position{}, pastRetention},
		{"earlier event after every event was deleted", Bounds{Trimmed: event(5), Head: 5}, event(4).String(), Position{}, pastRetention},
		{"start of a trimmed feed", retained, Position{}.String(), Position{}, pastRetention},
		{"event after the newest", retained, event(6).String(), Position{}, otherFeed},
		{"retained event with another tag", retained, Position{Sequence: 3, Tag: 1}.String(), Position{}, otherFeed},
		{"last deleted event with another tag", retained, Position{Sequence: 2, Tag: 1}.String(), Position{}, otherFeed},
		{"number", retained, "1", Position{}, invalid},
		{"prefix only", retained, "evt_", Position{}, invalid},
		{"truncated", retained, event(3).String()[:30], Position{}, invalid},
		{"trailing digit", retained, event(3).String() + "0", Position{}, invalid},
		{"NUL byte", retained, "\x00", Position{}, invalid},
		{"negative sequence", retained, Position{Sequence: -1}.String(), Position{}, invalid},
	} {
		got, err := c.bounds.Seek(c.cursor, func(sequence int64) (int64, error) {
			if sequence <= c.bounds.Trimmed.Sequence || sequence > c.bounds.Head {
				return 0, errors.New("no such event")
			}
			return event(sequence).Tag, nil
		})
		if !cmp.Equal(err, wantErrors[c.err]) || err == nil && got != c.want {
			t.Errorf("%s: got %v and %v, want %v and %v", c.name, got, err, c.want, wantErrors[c.err])
		}
	}
}

// A client restarts from the oldest event if its cursor has expired, so a failed query must not be reported that way.
func TestSeek_FailedQuery(t *testing.T) {
	t.Parallel()
	failure := errors.New("connection lost")
	for _, cursor := range []string{Latest, Position{Sequence: 1, Tag: 1}.String()} {
		if _, err := (Bounds{Head: 1}).Seek(cursor, func(int64) (int64, error) { return 0, failure }); !errors.Is(err, failure) {
			t.Errorf("%s: got %v, want %v", cursor, err, failure)
		}
	}
}

func TestPage(t *testing.T) {
	t.Parallel()
	after := Position{Sequence: 1, Tag: 7}
	events := []notifier.Event{{ID: "second", Sequence: 2}, {ID: "third", Sequence: 3}}
	for _, c := range []struct {
		name   string
		head   int64
		events []notifier.Event
		want   notifier.EventPage
	}{
		{"no events", 1, nil, notifier.EventPage{Events: []notifier.Event{}, NextCursor: after.String()}},
		{"last page", 3, events, notifier.EventPage{Events: events, NextCursor: "third"}},
		{"more events", 4, events, notifier.EventPage{Events: events, NextCursor: "third", HasMore: true}},
	} {
		if diff := cmp.Diff(c.want, Bounds{Head: c.head}.Page(after, c.events)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
