package simulate

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// appendLine must match json.Marshal for every field of an Entry, including newly added ones.
func TestEntry_AppendLine(t *testing.T) {
	t.Parallel()
	full := func(text string) *Entry {
		e := new(Entry)
		for _, f := range reflect.VisibleFields(reflect.TypeFor[Entry]()) {
			v := reflect.ValueOf(e).Elem().FieldByIndex(f.Index)
			switch v.Interface().(type) {
			case string:
				v.SetString(f.Name + text)
			case int64:
				v.SetInt(-42)
			case bool:
				v.SetBool(true)
			case time.Time:
				v.Set(reflect.ValueOf(time.Date(2026, 2, 3, 4, 5, 6, 120, time.FixedZone("", 3600))))
			default:
				t.Fatalf("give %s a value here", f.Name)
			}
		}
		return e
	}
	for name, e := range map[string]*Entry{
		"nothing":            {},
		"every field":        full(""),
		"quotes":             full(`"\`),
		"markup":             full(`<a href="?a&b">`),
		"lines and others":   full("\r\n\t\x00\x7f"),
		"other languages":    full("Café 🎉 \u2028"),
		"no text":            full("\xff"),
		"an effect withheld": {Time: time.Unix(0, 0).UTC(), Answer: "none"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want, err := json.Marshal(e)
			if err != nil {
				t.Fatal(err)
			}
			if got := string(e.appendLine(nil)); got != string(want)+"\n" {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		})
	}
}
