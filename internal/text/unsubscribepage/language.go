package unsubscribepage

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/text/language"
)

// languageKey identifies a language, however its tag is spelled: zh-Hant-TW has the key of zh-TW, and iw that of he.
type languageKey string

const english languageKey = "en"

// lineage returns the keys of a language and of its CLDR parents, most specific first: pt-BR leads to pt, and zh-TW to
// zh-Hant. Unlike language.Matcher, it never leads to a neighbouring language, such as from Belarusian to Russian.
// The result is empty if the tag names no language.
func lineage(tag language.Tag) (keys []languageKey) {
	for tag = simplifyTag(tag); !tag.IsRoot(); tag = simplifyTag(tag.Parent()) {
		keys = append(keys, languageKey(tag.String()))
	}
	return keys
}

// simplifyTag resolves aliases, and drops variants, extensions and a script that the rest of the tag implies.
func simplifyTag(tag language.Tag) language.Tag {
	tag, _ = language.All.Canonicalize(tag) // it never fails
	base, script, region := tag.Raw()
	if base == (language.Base{}) {
		return language.Und
	}
	// Compose cannot fail with the parts of a valid tag.
	tag, _ = language.Compose(base, region)
	if implied, _ := tag.Script(); script != implied {
		tag, _ = language.Compose(base, script, region)
	}
	return tag
}

func isRightToLeft(tag language.Tag) bool {
	script, _ := tag.Script()
	return slices.Contains([]string{"Adlm", "Arab", "Aran", "Hebr", "Mand", "Nkoo", "Rohg", "Syrc", "Thaa"}, script.String())
}

// The page needs no authentication, so these limits bound the work that a header can cause. Browsers send far less.
const (
	maxEntries    = 32
	maxEntryBytes = 64
)

// parseAcceptLanguage returns the languages of an Accept-Language header, most preferred first. It parses each entry
// separately, because language.ParseAcceptLanguage rejects a whole header for one unknown tag.
func parseAcceptLanguage(header string) []language.Tag {
	type preference struct {
		tag    language.Tag
		weight float32
	}
	var preferences []preference
	entries := strings.SplitN(header, ",", maxEntries+1)
	for _, entry := range entries[:min(len(entries), maxEntries)] {
		if len(entry) > maxEntryBytes {
			continue
		}
		// An entry that is invalid, or has the weight 0, yields no tag.
		if tags, weights, _ := language.ParseAcceptLanguage(strings.ToLower(entry)); len(tags) > 0 {
			preferences = append(preferences, preference{tags[0], weights[0]})
		}
	}
	slices.SortStableFunc(preferences, func(a, b preference) int { return cmp.Compare(b.weight, a.weight) })
	tags := make([]language.Tag, len(preferences))
	for i, p := range preferences {
		tags[i] = p.tag
	}
	return tags
}
