package templates

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/language"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// adviseOnLocales warns about each translation that exists only for its language's main region, such as de-DE. Readers
// with the locale de or de-AT get the default template instead.
func (s *Set) adviseOnLocales() {
	for _, t := range s.All() {
		base, region, _ := strings.Cut(foldLocale(t.Locale), "-")
		if region == "" || base == "en" {
			continue
		}
		if !isMainRegion(base, region) || s.hasFallbackIn(t, base) {
			continue
		}
		message := fmt.Sprintf("only the locale %s gets this translation, and %s and its other regions do not; move it to a folder named %[2]s", t.Locale, base)
		t.advice = append(t.advice, strictyaml.Problem{File: t.File, Line: 1, Message: message, Warning: true})
	}
}

// isMainRegion reports whether most speakers of a language are in a region, or the language is named after it (pt-PT).
func isMainRegion(base, region string) bool {
	likely, _ := language.Make(base).Region()
	return region == base || strings.EqualFold(region, likely.String())
}

// hasFallbackIn reports whether a less specific folder has a counterpart of t in a language.
func (s *Set) hasFallbackIn(t *Template, base string) bool {
	own := foldLocale(t.Locale)
	folders := slices.DeleteFunc(fallbackLocales(own), func(folder string) bool { return folder == own })
	return slices.ContainsFunc(folders, func(folder string) bool {
		for _, other := range s.byName[t.Name][folder] {
			otherBase, _, _ := strings.Cut(other.language, "-")
			if t.sharesChannel(other) && (folder != "" || otherBase == base) {
				return true
			}
		}
		return false
	})
}

func (t *Template) sharesChannel(other *Template) bool {
	return slices.ContainsFunc(notifier.AllChannels(), func(ch notifier.Channel) bool { return t.Serves(ch) && other.Serves(ch) })
}
