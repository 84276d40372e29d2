package request

import (
	"encoding/json"
	"encoding/json/jsontext"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/notifier/notifier"
)

// Ledgers store hashes of these bytes, so both encoders must agree.
func TestAppendPlain_IsCanonical(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	text := func() (s string) {
		pieces := []string{"a", "B", "<", "&", `"`, `\`, "/", "\n", "\x01", "\x7f", "é", "\u2028", "\ufb33", "😀", "\xff"}
		for range random.IntN(4) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	var value func(depth int) any
	value = func(depth int) any {
		simple := []any{text(), text(), true, nil, int64(math.MinInt64), random.Int64(), 1.5, json.Number("1e2"), []any(nil), []any{}, map[string]any(nil),
			map[notifier.Channel][]notifier.Address{"sms": {{Value: text()}}, "email": {{Value: text(), Name: text()}}}}
		switch kind := random.IntN(3); {
		case depth == 0 || kind == 0:
			return simple[random.IntN(len(simple))]
		case kind == 1:
			return []any{value(depth - 1), value(depth - 1)}
		}
		return map[string]any{text(): value(depth - 1), text(): value(depth - 1)}
	}
	plain := 0
	for range 20_000 {
		v := value(2)
		got, ok := appendPlain(nil, v)
		if !ok {
			continue
		}
		plain++
		encoded, _ := json.Marshal(v)
		want := jsontext.Value(encoded)
		if err := want.Canonicalize(jsontext.CanonicalizeRawInts(false)); err != nil || string(got) != string(want) {
			t.Fatalf("got %s, want %s, %v", got, want, err)
		}
	}
	if plain < 2000 {
		t.Errorf("only %d values were plain", plain)
	}
}
