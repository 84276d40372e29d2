package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

// A terminal with another encoding passes bytes that are not UTF-8.
func TestRun_FlagsThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	for _, args := range [][]string{
		{"render", "hello", "-data", "shop=Soci\xe9t\xe9"},
		{"send", "-to", "email=ren\xe9@example.com"},
		{"send", "-recipient", "Ren\xe9"},
		{"resume", "pau_1", "-why", "fini \xe0 midi"},
		{"cancel", "-type", "digest", "-why", "\xe9"},
	} {
		if _, stderr, code := c.run(args...); code != 2 || !strings.Contains(stderr, errNotUTF8.Error()) {
			t.Errorf("%q: got exit code %d and %q, want 2 and %v", args, code, stderr, errNotUTF8)
		}
	}
}

// -data @ and -to @ accept the encodings that editors and shells write, and reject text that
// would arrive garbled.
func TestReadObject_Encodings(t *testing.T) {
	t.Parallel()
	want := map[string]any{"shop": "Société", "n": json.Number("1.50")}
	const plain = "{\n  \"shop\": \"Société\",\n  \"n\": 1.50\n}\n"
	for _, test := range []struct{ name, text, problem string }{
		{"plain", plain, ""},
		{"Notepad", "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"), ""},
		{"PowerShell", encodeUTF16(plain), ""},
		{"Windows-1252", "{\n  \"shop\": \"Soci\xe9t\xe9\"\n}\n", "line 2 is not UTF-8; save the file as UTF-8"},
		{"typographic quotes", "{\n  “shop”: 1\n}\n", "invalid JSON on line 2: invalid character"},
		{"a comma too many", "{\n  \"shop\": 1,\n}\n", "invalid JSON on line 3: invalid character '}' looking for beginning of object key string"},
		{"two objects", "{}\n{}\n", "invalid JSON on line 2: invalid character '{' after top-level value"},
		{"cut off", "{\n  \"shop\": 1", "invalid JSON on line 2: unexpected end of JSON input"},
		{"cut off after an accent", "{\"shop\": \"Société", "invalid JSON on line 1: unexpected end of JSON input"},
		{"a list", "[1]", `is not a JSON object such as {"order_id": "42"}`},
		{"empty", "\ufeff\n", `is not a JSON object such as {"order_id": "42"}`},
	} {
		file := filepath.Join(t.TempDir(), "data.json")
		if err := os.WriteFile(file, []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := new(input).readObject(file)
		switch {
		case test.problem == "":
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Errorf("%s: got %v (-want +got):\n%s", test.name, err, diff)
			}
		case err == nil || !strings.Contains(err.Error(), test.problem) || !strings.HasPrefix(err.Error(), file):
			t.Errorf("%s: got %v, want %s", test.name, err, test.problem)
		}
	}
}

func TestData_Flag(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		args    []string
		stdin   string
		want    map[string]any
		problem string
	}{
		{name: "text", args: []string{"n=1", "eq=a=b", "colon=a:=b", "empty="}, want: map[string]any{"n": "1", "eq": "a=b", "colon": "a:=b", "empty": ""}},
		{name: "a list", args: []string{`articles:=[{"title": "A", "n": 1.50}]`}, want: map[string]any{"articles": []any{map[string]any{"title": "A", "n": json.Number("1.50")}}}},
		{name: "a number, a truth, nothing, a text", args: []string{"n:=12345678901234567890", "yes:=true", "none:=null", `s:="x"`},
			want: map[string]any{"n": json.Number("12345678901234567890"), "yes": true, "none": nil, "s": "x"}},
		{name: "standard input", args: []string{"a=1", "@-", "c=3"}, stdin: `{"a": 2, "b": [2], "c": 2}`, want: map[string]any{"a": json.Number("2"), "b": []any{json.Number("2")}, "c": "3"}},
		{name: "standard input twice", args: []string{"@-", "@-"}, stdin: "{}", problem: "standard input was already read"},
		{name: "nothing there", args: []string{"@-"}, problem: "standard input is not a JSON object"},
		{name: "no object", args: []string{"@-"}, stdin: "[1]", problem: "standard input is not a JSON object"},
		{name: "no JSON there", args: []string{"@-"}, stdin: "{\n a: 1}", problem: "standard input: invalid JSON on line 2"},
		{name: "quotes that the shell took", args: []string{"articles:=[{title: A}]"}, problem: "articles:= requires a JSON value, quoted for the shell"},
		{name: "no value", args: []string{"articles:="}, problem: "the value is empty"},
		{name: "two values", args: []string{"n:=1 2"}, problem: "invalid JSON"},
		{name: "no name", args: []string{":=1"}, problem: "expected name=value, name:=JSON"},
		{name: "no sign", args: []string{"order_id"}, problem: "expected name=value, name:=JSON"},
	} {
		d := dataFlag{in: &input{stdin: strings.NewReader(test.stdin)}}
		var err error
		for _, arg := range test.args {
			if err == nil {
				err = d.Set(arg)
			}
		}
		switch diff := cmp.Diff(test.want, d.data); {
		case test.problem == "" && (err != nil || diff != ""):
			t.Errorf("%s: got %v (-want +got):\n%s", test.name, err, diff)
		case test.problem != "" && (err == nil || !strings.Contains(err.Error(), test.problem)):
			t.Errorf("%s: got %v, want %s", test.name, err, test.problem)
		}
	}
}

// encodeUTF16 encodes s with a byte-order mark, as Excel and PowerShell do.
func encodeUTF16(s string) string {
	s, _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
	return s
}
