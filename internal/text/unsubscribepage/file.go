package unsubscribepage

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/language"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/internal/text/textfile"
)

// File is a project's own wording for one language.
type File struct {
	// Path is the file's name in errors.
	Path string
	// Locale is the name of the file's locale folder, or "" if it is not in one.
	Locale  string
	Content []byte
}

func (f File) errorf(line int, format string, args ...any) strictyaml.Problem {
	return strictyaml.Problem{File: f.Path, Line: line, Message: fmt.Sprintf(format, args...)}
}

func (f File) warnEmpty() strictyaml.Problem {
	effect := "is ignored"
	if f.Locale == "" {
		effect = "only turns the built-in translations off"
	}
	warning := f.errorf(1, "the file sets no text of the unsubscribe page, so it %s", effect)
	warning.Warning = true
	return warning
}

// override is a decoded File.
type override struct {
	doc *strictyaml.Document
	// text is empty in the fields that the file omits.
	text Text
	tag  language.Tag
	// general is true for the file without a locale, whose tag is English.
	general bool
}

func (o override) key() languageKey { return lineage(o.tag)[0] }

// specificity is greater than that of every override that o inherits from.
func (o override) specificity() int {
	if o.general {
		return 0
	}
	return len(lineage(o.tag))
}

// apply returns inherited with the file's fields replaced, and an error if the result is incomplete.
func (o override) apply(inherited Text) (Text, []strictyaml.Problem) {
	var missing []string
	defaults := inherited.fields()
	for i, f := range o.text.fields() {
		*f.value = cmp.Or(strings.TrimSpace(*f.value), *defaults[i].value)
		if *f.value == "" && !o.doc.Has(f.name) && !o.doc.Unread(f.name) {
			missing = append(missing, f.name)
		}
	}
	if len(missing) > 0 {
		const message = "the language %s has no built-in text, so the file must set every field; missing: %s"
		return o.text, []strictyaml.Problem{o.doc.Problem(nil, message, o.tag, strings.Join(missing, ", "))}
	}
	return o.text, nil
}

// decodeFiles returns at most one override for each language, and one without a locale.
func decodeFiles(files []File) (overrides []override, problems []strictyaml.Problem) {
	for _, f := range files {
		o, found, ok := decodeFile(f)
		problems = append(problems, found...)
		if !ok {
			continue
		}
		isDuplicate := func(other override) bool { return other.key() == o.key() && other.general == o.general }
		if i := slices.IndexFunc(overrides, isDuplicate); i >= 0 {
			problems = append(problems, f.errorf(1, "%s is for the same language; keep one of the two files", overrides[i].doc.File()))
			continue
		}
		overrides = append(overrides, o)
	}
	return overrides, problems
}

// decodeFile decodes and validates a file. ok is false if the file has no usable content or language.
func decodeFile(f File) (o override, problems []strictyaml.Problem, ok bool) {
	o.doc, problems = strictyaml.Decode(f.Path, f.Content, &o.text)
	if o.doc.Empty() && len(problems) == 0 {
		return o, []strictyaml.Problem{f.warnEmpty()}, false
	}
	if o.doc.Empty() {
		source := textfile.Unmarked(f.Content)
		if at := unquotedSlot.FindIndex(source); at != nil {
			line := textfile.LineAt(source, at[0])
			problems = []strictyaml.Problem{f.errorf(line, "invalid YAML: a value that starts with %s must be in quotes", AddressSlot)}
		}
		return o, problems, false
	}
	problems = append(problems, checkValues(o.doc, o.text)...)

	tag, err := language.Parse(cmp.Or(f.Locale, string(english)))
	if err != nil || len(lineage(tag)) == 0 {
		return o, append(problems, f.errorf(1, "unknown locale %q: name the folder with a language tag such as fr or fr-CA", f.Locale)), false
	}
	o.tag = tag
	o.general = f.Locale == ""
	return o, problems, true
}

// unquotedSlot matches a field whose value YAML reads as a mapping, because it starts with a brace.
var unquotedSlot = lazyregexp.New(`(?m)^ *\w+: +` + regexp.QuoteMeta(AddressSlot))

// checkValues validates the fields that a file sets.
func checkValues(doc *strictyaml.Document, text Text) []strictyaml.Problem {
	problems := slices.Concat(doc.CommentedText())
	for _, f := range text.fields() {
		if !doc.Has(f.name) || doc.Unread(f.name) {
			continue
		}
		if message := f.describeError(); message != "" {
			problems = append(problems, doc.Problem([]any{f.name}, "%s: %s", f.name, message))
		}
	}
	return problems
}

// describeError returns "" if the field's value is valid.
func (f field) describeError() string {
	slots := strings.Count(*f.value, AddressSlot)
	switch {
	case strings.TrimSpace(*f.value) == "":
		return "must not be empty"
	case strings.Contains(*f.value, "{{"):
		return "must be plain text, without {{…}}; the only placeholder is " + AddressSlot + ", in confirm and done"
	case f.showsAddress && slots != 1:
		return "must contain " + AddressSlot + " exactly once, where the page shows the recipient's address"
	case !f.showsAddress && slots > 0:
		return AddressSlot + " is allowed only in confirm and done"
	}
	return ""
}
