package unsubscribepage

import (
	"regexp"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/nearest"
	"github.com/notifier/notifier/internal/text/textfile"
	"github.com/notifier/notifier/strictyaml"
)

// writtenField finds a field in a file that is not a valid mapping.
var writtenField = regexp.MustCompile(`\b(` + strings.Join(fieldNames(), "|") + `)"?\s*[:：=]`)

// setsAnyField reports whether a file tries to set a field of Text, even with a typo. Releases up to 0.13.0 did not read
// these files, so a project can have an unrelated one of the same name, which must not stop its server.
func (f File) setsAnyField() bool {
	var tree strictyaml.Tree
	doc, problems := strictyaml.Decode(f.Path, f.Content, &tree)
	if doc.Empty() && len(problems) == 0 {
		return false // it has only comments
	}
	mapping, ok := tree.Root.(map[string]any)
	if !ok {
		return writtenField.Match(textfile.Unmarked(f.Content))
	}
	for key := range mapping {
		if resemblesField(strings.ToLower(key)) {
			return true
		}
	}
	return false
}

func (f File) warnUnrelated() strictyaml.Problem {
	effect := "is ignored"
	if f.Locale == "" {
		effect = "only turns the built-in translations off"
	}
	warning := f.errorf(1, "the file sets no text of the unsubscribe page, so it %s; allowed fields: %s", effect, strings.Join(fieldNames(), ", "))
	warning.Warning = true
	return warning
}

func resemblesField(key string) bool {
	const minTypoLength = 5 // shorter words, such as code and note, all resemble "done"
	if len(key) < minTypoLength {
		return slices.Contains(fieldNames(), key)
	}
	return nearest.Word(key, fieldNames()) != ""
}
