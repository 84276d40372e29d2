package strictyaml_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

const colonAdvice = `a value that contains ": " or ends with ":" must be in quotes, such as 'Reminder: your visit'`

func decodeSample(src string) (got sample, problems []string) {
	_, found := strictyaml.Decode("f", []byte(src), &got)
	for _, p := range found {
		problems = append(problems, p.String())
	}
	return got, problems
}

// Each typo is reported on the line that has it.
func TestDecode_Typos(t *testing.T) {
	t.Parallel()
	const (
		tab     = "a tab is used for indentation; YAML requires spaces"
		before  = "a no-break space (U+00A0) is used for indentation; replace it with a space"
		after   = "a no-break space (U+00A0) follows the colon; replace it with a space"
		quote   = "a value that starts with {{ must be in quotes, such as '{{.code}} is your code'"
		missing = "missing space after the colon; write "
	)
	for _, test := range []struct{ name, src, want string }{
		{"tab before a field", "name: x\nnested:\n\ta: x\n", "f:3: invalid YAML: " + tab},
		{"tab further down in a block", "name: x\nnested:\n  a: x\n\tb: 1\n", "f:4: invalid YAML: " + tab},
		{"tab after blanks", "name: x\nnested:\n  a: x\n  \tb: 1\n", "f:4: invalid YAML: " + tab},
		{"tab before an item", "words:\n  - a\n\t- b\n", "f:3: invalid YAML: " + tab},
		{"tab in a block of text", "nested:\n  a: |\n    x\n\ty\n", "f:4: invalid YAML: " + tab},
		{"tab in a block of text that has a good one", "nested:\n  a: |\n    x\n    \tgood\n\ty\n", "f:5: invalid YAML: " + tab},
		{"tab after an item's hyphen", "words:\n-\ta: 1\n", "f:2: invalid YAML: " + tab},

		{"no-break space after a colon", "name:\u00a0x\ncount: 1\n", "f:1: invalid YAML: " + after},
		{"and above a comment", "count: 1\nname:\u00a0x\n\n# c\nfactor: 1\n", "f:2: invalid YAML: " + after},
		{"and in the only line", "name:\u00a0x\n", "f:1: " + after},
		{"and below a field", "nested:\n  a:\u00a0x\n", "f:2: nested: " + after},
		{"and in braces", "nested: {a:\u00a0x}\n", "f:1: nested: " + after},
		{"no-break spaces before a field", "nested:\n  a: x\n\u00a0\u00a0b: 1\n", "f:3: " + before},
		{"and among blanks", "nested:\n  a: x\n \u00a0b: 1\n", "f:3: invalid YAML: " + before},
		{"and after an item's hyphen", "words:\n  -\u00a0a\n", "f:2: words: " + before},
		{"no-break space before a colon", "name\u00a0: x\n", "f:1: a no-break space (U+00A0) precedes the colon; remove it"},
		{"at the end of a value", "name: x\u00a0\n", `f:1: warning: name: "x\u00a0" begins or ends with a no-break space (U+00A0); remove it`},
		{"in a name", "by_name:\n  one\u00a0: {a: x}\n", `f:2: warning: by_name: the key "one\u00a0" contains a no-break space (U+00A0); remove it`},
		{"zero-width space after a colon", "name: x\ncount:\u200b1\nfactor: 1\n", "f:2: invalid YAML: an invisible character (U+200B) follows the colon; replace it with a space"},
		{"byte-order mark of a second file", "name: x\n\ufeffcount: 1\n", "f:2: a byte-order mark (U+FEFF) is used for indentation; replace it with a space"},

		{"unquoted template", "name: {{.code}} is your code\n", "f:1: invalid YAML: " + quote},
		{"and after a block of text", "# c\nname: |\n  a: {{.a}} b\nnested:\n  b: 1\n  a: {{.a}}, b\n", "f:6: invalid YAML: " + quote},
		{"and in a list", "words:\n  - a\n  - {{if .a}}b{{end}}\n", "f:3: invalid YAML: " + quote},
		{"and inside braces", "count: 1\nnested: {a: {{.a}}-b}\n", "f:2: invalid YAML: " + quote},
		{"and as the whole value", "name: {{.code}}\n", "f:1: name: " + quote},
		{"and after another error", "count: 1: 2\nname: {{.a}} b\n", "f:1: invalid YAML: " + colonAdvice},
		{"a colon before a template", "name: Code: {{.a}}\n", "f:1: invalid YAML: " + colonAdvice},

		{"no blank after a colon", "name:x\ncount: 1\n", "f:1: invalid YAML: " + missing + "name: VALUE"},
		{"and in the last line", "count: 1\nname:x\n", "f:2: invalid YAML: " + missing + "name: VALUE"},
		{"and below a field", "nested:\n  a:x\n", "f:2: nested: " + missing + "a: VALUE"},
		{"an address is no field", "nested: localhost:8080\n", `f:1: nested: "localhost:8080" is not a mapping of fields, such as {a: …, b: …}`},
		{"full-width colon", "name\uff1ax\ncount: 1\n", "f:1: invalid YAML: found a full-width colon (U+FF1A); replace it with an ASCII colon and a space"},
		{"code fence", "```yaml\nname: x\n```\n", "f:1: invalid YAML: ``` is a Markdown code fence; remove this line"},
		{"its end alone", "name: x\n```\n", "f:2: invalid YAML: ``` is a Markdown code fence; remove this line"},
		{"control character", "name: x\ncount: 1\a\n", "f:2: invalid YAML: unexpected control character (U+0007); remove it"},
		{"a value that ends with a colon", "name: Your code:\n", "f:1: invalid YAML: " + colonAdvice},
		{"wrong indentation before a quoted colon", "count: 1\n  name: 'a: b'\n", "f:2: invalid YAML: mapping values are not allowed in this context"},
		{"a value with a colon", "name: x\ncount: 1: 2\n", "f:2: invalid YAML: " + colonAdvice},

		{"Windows-1252", "name: x\nwords: [Soci\xe9t\xe9]\n", "f:2: not UTF-8; save the file as UTF-8"},
		{"and in a comment", "name: x\r\n\r\n# caf\xe9\r\n", "f:3: not UTF-8; save the file as UTF-8"},
	} {
		if _, got := decodeSample(test.src); !cmp.Equal(got, []string{test.want}) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

// Encodings and line endings do not change the result.
func TestDecode_Encodings(t *testing.T) {
	t.Parallel()
	for name, src := range map[string]string{
		"plain": "name: é\ncount: 3\n", "byte-order mark": "\ufeffname: é\ncount: 3\n", "Windows": "name: é\r\ncount: 3\r\n", "old Mac": "name: é\rcount: 3\r",
		"UTF-16": "\xff\xfen\x00a\x00m\x00e\x00:\x00 \x00\xe9\x00\n\x00c\x00o\x00u\x00n\x00t\x00:\x00 \x003\x00", "tab after a colon": "name:\té\ncount:\t3\n",
	} {
		if got, problems := decodeSample(src); problems != nil || got.Name != "é" || got.Count != 3 {
			t.Errorf("%s: got %q, %d, %q", name, got.Name, got.Count, problems)
		}
	}
}

func TestDecode_Numbers(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		src    string
		count  int
		factor float64
		want   string // empty if there is no problem
	}{
		{"count: 12", 12, 0, ""},
		{"count: 0x1f", 31, 0, ""},
		{"count: 0o17", 15, 0, ""},
		{"count: 007", 7, 0, ""},
		{"factor: 1e3", 0, 1000, ""},
		{"factor: .5", 0, 0.5, ""},
		{"count: 012", 10, 0, "f:1: warning: count: 012 is octal, and is read as 10; write the intended number without leading zeros"},
		{"count: -010", -8, 0, "f:1: warning: count: -010 is octal, and is read as -8; write the intended number without leading zeros"},
		{"factor: 010", 0, 8, "f:1: warning: factor: 010 is octal, and is read as 8; write the intended number without leading zeros"},
		{"count: 0_10", 8, 0, "f:1: warning: count: 0_10 is octal, and is read as 8; write the intended number without leading zeros"},
		{"count: 1_000", 1000, 0, ""},
		{"count: 0b11", 3, 0, ""},
		{"factor: 1_0.5", 0, 10.5, ""},
		{`count: "3"`, 0, 0, `f:1: count: "3" is a string because it is quoted; write 3`},
		{"factor: '1.5'", 0, 0, `f:1: factor: "1.5" is a string because it is quoted; write 1.5`},
		{`on: "true"`, 0, 0, `f:1: on: "true" is a string because it is quoted; write true`},
		{`count: "many"`, 0, 0, `f:1: count: "many" is not a whole number`},
		{"factor: 1,5", 0, 0, `f:1: factor: "1,5" is not a number; write it in plain digits, such as 1.5`},
		{"count: 1 000", 0, 0, `f:1: count: "1 000" is not a whole number; write it in plain digits, such as 1000`},
		{"count: ３", 0, 0, `f:1: count: "３" is not a whole number; write it in plain digits, such as 1000`},
		{"count: 08", 0, 0, `f:1: count: 08 is not a whole number; write it in plain digits, such as 1000`},
	} {
		var want []string
		if test.want != "" {
			want = []string{test.want}
		}
		got, problems := decodeSample(test.src)
		if got.Count != test.count || got.Factor != test.factor || !cmp.Equal(problems, want) {
			t.Errorf("%s: got %d, %v, %q, want %d, %v, %q", test.src, got.Count, got.Factor, problems, test.count, test.factor, want)
		}
	}
}

func TestDecode_QuoteInsideQuotes(t *testing.T) {
	t.Parallel()
	for src, wantAdvice := range map[string]bool{
		`name: "You paid {{money .v "EUR"}}."`:                 true,
		"count: 1\nname: 'It's here'":                          true,
		"words:\n  - \"Say \"hi\"\"":                           true,
		"name: 'It''s here' # Ann's \"parcel\"\n  count: 1":    false,
		"name: |\n  \"Hi\" she said, \"it's here\"\n count: 1": false,
		`name: "Open C:\dir and say \"hi\""`:                   false,
		`name: "Open C:\dir" # or "D"`:                         false,
		`"name": "Open C:\dir"`:                                false,
	} {
		_, problems := decodeSample(src)
		if len(problems) != 1 || strings.Contains(problems[0], "the quote that encloses it") != wantAdvice {
			t.Errorf("%q: got %q, want one problem, with advice about quotes: %t", src, problems, wantAdvice)
		}
	}
}
