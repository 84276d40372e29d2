package unsubscribepage

import (
	"cmp"
	"embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/language"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

// Catalog holds the page in each language that it is served in. The zero value has the built-in languages.
type Catalog struct {
	pages pagesByLanguage
	// fallback serves the browsers that accept none of the languages.
	fallback Page
}

// Choose returns the page in the most preferred language of an Accept-Language header that the catalog has.
func (c Catalog) Choose(acceptLanguage string) Page {
	if c.pages == nil {
		c = Catalog{pages: builtIn(), fallback: builtIn()[english]}
	}
	for _, tag := range parseAcceptLanguage(acceptLanguage) {
		if page, ok := c.pages.findClosest(tag); ok {
			return page
		}
	}
	return c.fallback
}

// Load returns the built-in languages with a project's files applied, and the errors and warnings of those files.
//
// A file overrides the closest existing text of its language. A file without a locale overrides the English text, and
// turns the built-in translations off even if it is empty, so that recipients see only languages that the project has chosen.
func Load(files []File) (Catalog, []strictyaml.Problem) {
	if len(files) == 0 {
		return Catalog{}, nil
	}
	overrides, problems := decodeFiles(files)
	// Apply parents first, so that pt-PT inherits a correction to pt.
	slices.SortStableFunc(overrides, func(a, b override) int { return cmp.Compare(a.specificity(), b.specificity()) })

	all := maps.Clone(builtIn())
	fallback := all[english]
	own := pagesByLanguage{english: fallback}
	for _, o := range overrides {
		inherited, _ := all.findClosest(o.tag)
		text, incomplete := o.apply(inherited.Text)
		problems = append(problems, incomplete...)
		page := newPage(o.tag, text)
		all[o.key()] = page
		own[o.key()] = page
		if o.general {
			fallback = page
		}
	}
	if slices.ContainsFunc(files, func(f File) bool { return f.Locale == "" }) {
		return Catalog{pages: own, fallback: fallback}, problems
	}
	return Catalog{pages: all, fallback: all[english]}, problems
}

type pagesByLanguage map[languageKey]Page

func (pages pagesByLanguage) findClosest(tag language.Tag) (Page, bool) {
	for _, key := range lineage(tag) {
		if page, ok := pages[key]; ok {
			return page, true
		}
	}
	return Page{}, false
}

func newPage(tag language.Tag, text Text) Page {
	return Page{Text: text, Language: tag.String(), RightToLeft: isRightToLeft(tag)}
}

//go:embed languages/*.yaml
var languageFiles embed.FS

// builtIn returns the embedded languages. Callers must not change the map.
var builtIn = sync.OnceValue(func() pagesByLanguage {
	pages := pagesByLanguage{}
	entries, _ := languageFiles.ReadDir("languages") // embedded files are always readable
	for _, e := range entries {
		src, _ := languageFiles.ReadFile("languages/" + e.Name())
		var text Text
		if _, problems := strictyaml.Decode(e.Name(), src, &text); len(problems) > 0 {
			panic(fmt.Sprintf("invalid built-in unsubscribe page: %v", problems))
		}
		tag := language.MustParse(strings.TrimSuffix(e.Name(), ".yaml"))
		pages[lineage(tag)[0]] = newPage(tag, text)
	}
	return pages
})
