package localize

import (
	_ "embed"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/language"
)

// cldrText is written by generate.js, which describes its format. Each line is decoded on
// first use.
//
//go:embed cldr.txt
var cldrText string

const supplementalName, rootLocale = "supplemental", "und"

// localeData holds the formats of one locale. Patterns use the syntax of Unicode TR35.
type localeData struct {
	// Dates and Times map a style, such as "short", to a pattern.
	Dates, Times        map[string]string
	Months, ShortMonths [12]string
	Days, ShortDays     [7]string
	// Periods holds the words for am and pm.
	Periods [2]string
	// Zones maps a metazone to its standard and daylight saving names.
	Zones map[string][2]string

	Digits, Decimal, Group, Minus string
	// MinGrouping is the number of digits required before the first group separator.
	MinGrouping                 int
	NumberPattern, MoneyPattern string
	Currencies                  map[string]currencyFormat
}

// currencyFormat holds a currency's symbol and decimal separator in one locale. Both are optional.
type currencyFormat struct{ Symbol, Decimal string }

// supplemental holds the data that does not depend on the locale.
type supplemental struct {
	// Decimals maps every current and retired currency to the decimal places that it shows.
	Decimals map[string]uint8
	// NarrowSymbols maps a currency to the symbol used in its own country, such as $ for MXN.
	NarrowSymbols map[string]string
	// Tender maps a region to its current currencies.
	Tender map[string][]string
	// Metazones maps an IANA time zone to the group of zones that shares its name.
	Metazones map[string]string
}

// cldrIndex maps each locale to a function that loads it.
type cldrIndex struct {
	supplemental
	locales map[string]func() *localeData
}

var loadCLDR = sync.OnceValue(func() *cldrIndex {
	index, lines := &cldrIndex{locales: map[string]func() *localeData{}}, map[string]string{}
	for line := range strings.Lines(cldrText) {
		switch name, object, _ := strings.Cut(line, " "); name {
		case "#":
		case supplementalName:
			mustDecode(object, &index.supplemental)
		default:
			lines[name] = object
			index.locales[name] = sync.OnceValue(func() *localeData { return decodeLocale(lines, name) })
		}
	}
	return index
})

// decodeLocale decodes a locale's line on top of those of its ancestors.
func decodeLocale(lines map[string]string, name string) *localeData {
	var header struct{ Parent string }
	mustDecode(lines[name], &header)
	data := new(localeData)
	if header.Parent != "" {
		data = decodeLocale(lines, header.Parent)
	}
	mustDecode(lines[name], data)
	return data
}

func mustDecode(object string, into any) {
	if err := json.Unmarshal([]byte(object), into); err != nil {
		panic("localize: invalid cldr.txt: " + err.Error())
	}
}

// Locales returns the sorted names of the locales that have their own entry in CLDR.
func Locales() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(loadCLDR().locales)), func(name string) bool { return name == rootLocale })
}

// closestLocale returns the best match for tag, whose language must be in CLDR.
func closestLocale(tag language.Tag) *localeData {
	base, written, region := tag.Raw()
	script, _ := tag.Script() // inferred if absent, so that zh-HK finds zh-Hant-HK
	lang, suffix := base.String(), "-"+region.String()
	withScript := lang + "-" + script.String()
	names := [...]string{withScript + suffix, withScript, lang + suffix}
	if written == (language.Script{}) {
		names[1], names[2] = names[2], names[1]
	}
	locales := loadCLDR().locales
	for _, name := range names {
		if load := locales[name]; load != nil {
			return load()
		}
	}
	return locales[lang]()
}
