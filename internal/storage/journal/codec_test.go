package journal

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/notifier/notifier"
)

var noon = time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

// filled returns a value in which every field is set, so that a round trip also covers fields that are added later.
func filled[T any]() (value T) {
	n := 0
	var fill func(reflect.Value)
	fill = func(v reflect.Value) {
		n++
		switch {
		case v.Type() == reflect.TypeFor[time.Time]():
			v.Set(reflect.ValueOf(noon.Add(time.Duration(n) * time.Second)))
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				fill(v.Field(i))
			}
		case v.Kind() == reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem())
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
			fallthrough
		case v.Kind() == reflect.Array:
			for i := range v.Len() {
				fill(v.Index(i))
			}
		case v.Kind() == reflect.Map:
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.CanInt():
			v.SetInt(int64(n))
		case v.CanUint():
			v.SetUint(uint64(n))
		default:
			v.SetString(fmt.Sprintf("private-é-%d", n))
		}
	}
	fill(reflect.ValueOf(&value).Elem())
	return value
}

// sampleSends returns items of every kind, their entry, and the offset at which each item ends.
func sampleSends() (all Sends, entry []byte, ends []int) {
	id := notifier.DeliveryID{Notification: notifier.NewID(noon, 0, [8]byte{1}), Ordinal: math.MaxUint16}
	for _, kind := range []Kind{Permit, Unsent, Result, Receipt, Cancel, Resolution, Erasure} {
		r := filled[Record]()
		r.Kind = kind
		all.Records = append(all.Records, r)
	}
	all.Records = append(all.Records,
		Record{Kind: Permit},
		Record{Kind: Result, ID: id, At: noon.Add(-time.Millisecond), Key: math.MinInt64, Effect: -1, Attempt: math.MaxUint32, State: notifier.StateSent},
		Record{Kind: Resolution, ID: id, At: noon, State: notifier.StateSent, By: "ann"})
	all.Versions = []Version{{Entity: bytes.Repeat([]byte{0xff}, 32), Number: math.MaxInt64}}
	all.Doubts = []Doubt{{noon, noon.Add(time.Millisecond)}}
	add := func(appendItem func([]byte) []byte) {
		entry = appendItem(entry)
		ends = append(ends, len(entry))
	}
	for _, r := range all.Records {
		add(r.Append)
	}
	add(all.Versions[0].Append)
	add(all.Doubts[0].Append)
	return all, entry, ends
}

// firstItems returns the first n items of sampleSends.
func firstItems(all Sends, n int) Sends {
	records := min(n, len(all.Records))
	versions := min(n-records, len(all.Versions))
	return Sends{Records: all.Records[:records], Versions: all.Versions[:versions], Doubts: all.Doubts[:n-records-versions]}
}

func TestDecodeSends_EveryLength(t *testing.T) {
	all, entry, ends := sampleSends()
	for size := range len(entry) + 1 {
		whole, atBoundary := slices.BinarySearch(ends, size)
		if atBoundary {
			whole++
		}
		got, err := DecodeSends(entry[:size])
		wantEqual(t, fmt.Sprint("items of ", size, " bytes"), got, firstItems(all, whole))
		wantEqual(t, fmt.Sprint("damage at ", size, " bytes"), errors.Is(err, ErrDamaged), size > 0 && !atBoundary)
	}
}

// An entry has no checksum of its own, so a flipped byte can also yield another valid item.
func TestDecodeSends_FlippedByte(t *testing.T) {
	all, entry, ends := sampleSends()
	for offset := range entry {
		for _, mask := range []byte{0x01, 0x80, 0xff} {
			damaged := slices.Clone(entry)
			damaged[offset] ^= mask
			got, err := DecodeSends(damaged)
			intact, _ := slices.BinarySearch(ends, offset+1)
			want := firstItems(all, intact).Records
			if len(got.Records) < len(want) || !slices.Equal(got.Records[:len(want)], want) || err != nil && !errors.Is(err, ErrDamaged) {
				t.Fatalf("byte %d: got %+v, %v; want the %d records before it", offset, got.Records, err, len(want))
			}
		}
	}
}

func TestCodec(t *testing.T) {
	codec, err := NewCodec([]byte("secret"))
	noError(t, err)
	other, err := NewCodec([]byte("another secret"))
	noError(t, err)
	choices := filled[Choices]()
	for i := range 2 {
		choices.Records[i].Kind = Cancel
		// A ledger stores only the value of a suppression's address.
		choices.Suppressions[i].Address = notifier.Address{Value: choices.Suppressions[i].Address.Value}
		choices.Fanouts[i].Progress = nil // not part of the row
	}
	t.Run("choices", func(t *testing.T) {
		testCodec(t, codec, other, &choices, (*Codec).EncodeChoices, (*Codec).DecodeChoices)
	})
	t.Run("no choices", func(t *testing.T) {
		testCodec(t, codec, other, &Choices{}, (*Codec).EncodeChoices, (*Codec).DecodeChoices)
	})
	for name, u := range map[string]Unstored{"unstored": filled[Unstored](), "bare receipt": {Receipt: &notifier.Receipt{OptOut: true}}} {
		t.Run(name, func(t *testing.T) { testCodec(t, codec, other, &u, (*Codec).EncodeUnstored, (*Codec).DecodeUnstored) })
	}
}

func testCodec[T any](t *testing.T, codec, other *Codec, value *T, encode func(*Codec, *T) ([]byte, error), decode func(*Codec, []byte) (*T, error)) {
	entry, err := encode(codec, value)
	noError(t, err)
	got, err := decode(codec, entry)
	noError(t, err)
	if !reflect.DeepEqual(got, value) {
		wantEqual(t, "round trip", got, value)
	}
	if bytes.Contains(entry, []byte("private")) {
		t.Error("the entry has text in clear")
	}
	wantDamaged := func(what string, c *Codec, data []byte) {
		if _, err := decode(c, data); !errors.Is(err, ErrDamaged) {
			t.Fatalf("%s: got %v, want ErrDamaged", what, err)
		}
	}
	wantDamaged("another secret", other, entry)
	for offset := range entry {
		wantDamaged("truncated", codec, entry[:offset])
		flipped := slices.Clone(entry)
		flipped[offset] ^= 1
		wantDamaged("flipped", codec, flipped)
	}
}

func TestColumns_RoundTrip(t *testing.T) {
	change := filled[Change]()
	got := Change{ID: change.ID, At: change.At} // these have their own columns
	noError(t, DecodeChange(EncodeColumn(&change), &got))
	wantEqual(t, "change", got, change)

	want := State{Skips: filled[[]Skip](), Repair: filled[Repair]()}
	var state State
	noError(t, state.Decode(EncodeColumn(want.Skips), EncodeColumn(want.Repair)))
	wantEqual(t, "state", state, want)
}

func TestChoices_Omit(t *testing.T) {
	earlier := noon.Add(-time.Second)
	placed := func(by string, at time.Time) Choices {
		f := CancelledFanout{}
		f.CancelledBy = by
		f.CancelledAt = at
		return Choices{Suppressions: []notifier.Suppression{{By: by, At: at}}, Pauses: []notifier.Pause{{By: by, Since: at}},
			Fanouts: []CancelledFanout{f}, Records: []Record{{Kind: Erasure, By: by, At: at}}}
	}
	ended := func(by string, at time.Time) Choices {
		return Choices{Suppressions: []notifier.Suppression{{By: "bob", EndedBy: by, EndedAt: at, EndedWhy: "why"}},
			Pauses: []notifier.Pause{{By: "bob", EndedBy: by, EndedAt: at, EndedWhy: "why", Declined: true}}}
	}
	active := Choices{Suppressions: []notifier.Suppression{{By: "bob"}}, Pauses: []notifier.Pause{{By: "bob"}}}
	optOut := func() Choices {
		return Choices{Suppressions: []notifier.Suppression{{By: "ann", At: noon, Cause: notifier.CauseUnsubscribe}}}
	}
	for name, c := range map[string]struct{ choices, want Choices }{
		"opt-out":                   {optOut(), optOut()},
		"placed at the skip's time": {placed("ann", noon), Choices{}},
		"placed earlier":            {placed("ann", earlier), placed("ann", earlier)},
		"placed by another key":     {placed("bob", noon), placed("bob", noon)},
		"placed by a recipient":     {placed(notifier.ByRecipient, noon), placed(notifier.ByRecipient, noon)},
		"placed by a provider":      {placed(notifier.ByProvider, noon), placed(notifier.ByProvider, noon)},
		"ended at the skip's time":  {ended("ann", noon), active},
		"ended earlier":             {ended("ann", earlier), ended("ann", earlier)},
		"ended by a recipient":      {ended(notifier.ByRecipient, noon), ended(notifier.ByRecipient, noon)},
	} {
		c.choices.Omit([]Skip{{"ann", noon}, {notifier.ByRecipient, noon}, {notifier.ByProvider, noon}})
		wantEqual(t, name, c.choices, c.want)
	}
}

func TestBudget(t *testing.T) {
	var b Budget
	for _, step := range []struct {
		name    string
		size    int64
		crowded bool
		want    int64
	}{
		{"room", 500, false, 1600},
		{"crowding begins", 500, true, 500},
		{"growth while crowded", 900, true, 500},
		{"trimming while crowded", 200, true, 500},
		{"crowding ends", 200, false, 1600},
		{"empty and crowded", 0, true, 100},
		{"crowding ends again", 0, false, 1600},
		{"oversized and crowded", 2000, true, 1600},
	} {
		wantEqual(t, step.name, b.Limit(1600, step.size, step.crowded), step.want)
	}
	wantEqual(t, "74%, 75% and no capacity", []bool{IsCrowded(74, 100), IsCrowded(75, 100), IsCrowded(75, 0)}, []bool{false, true, false})
}
