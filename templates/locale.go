package templates

import (
	"slices"
	"strings"
)

// foldLocale normalizes a locale, so that fr_CA and FR-ca both become fr-ca. It drops
// POSIX and Apple suffixes (fr_CA.UTF-8, en_US@calendar=japanese). Java puts the writing
// system last, so it also reorders zh_TW_#Hant to zh-hant-tw.
func foldLocale(locale string) string {
	if locale == "" {
		return ""
	}
	if end := strings.IndexAny(locale, ".@"); end >= 0 {
		locale = locale[:end]
	}
	locale, script, _ := strings.Cut(strings.ToLower(strings.ReplaceAll(locale, "_", "-")), "#")
	tags := strings.Split(strings.TrimRight(locale, "-"), "-")
	if script, _, _ = strings.Cut(script, "-"); len(script) == scriptLetters {
		tags = slices.Insert(tags, 1, script)
	}
	return strings.Join(slices.DeleteFunc(tags, func(tag string) bool { return tag == "" }), "-")
}

// scriptLetters is the length of the part of a language tag that names the writing
// system, such as "Hant" (Traditional Chinese).
const scriptLetters = 4

// scripts maps locales to the writing system that they imply. For example, zh-TW implies
// Hant (Traditional Chinese).
var scripts = map[string]string{"zh-tw": "hant", "zh-hk": "hant", "zh-mo": "hant", "zh-cn": "hans", "zh-sg": "hans"}

// languageAliases maps between old and new language codes, in both directions. Android and
// Java still use "iw" for Hebrew, "in" for Indonesian and "ji" for Yiddish.
var languageAliases = map[string]string{"he": "iw", "iw": "he", "id": "in", "in": "id", "yi": "ji", "ji": "yi", "nb": "no", "no": "nb", "fil": "tl", "tl": "fil"}

// fallbackLocales returns the locale folders to try for a normalized locale, most specific
// first. For fr-ca these are "fr-ca", "fr" and "" (the default templates).
func fallbackLocales(locale string) []string {
	if locale == "" {
		return []string{""}
	}
	var all []string
	add := func(tags ...string) {
		all = append(all, strings.Join(tags, "-"))
		if other := languageAliases[tags[0]]; other != "" {
			all = append(all, strings.Join(append([]string{other}, tags[1:]...), "-"))
		}
	}
	tags := strings.Split(locale, "-")
	if script := scripts[locale]; script != "" {
		add(tags...)
		tags = slices.Insert(tags, 1, script)
	}
	for ; len(tags) > 0; tags = tags[:len(tags)-1] {
		add(tags...)
		if len(tags) == 3 && scripts[tags[0]+"-"+tags[2]] == tags[1] {
			add(tags[0], tags[2])
		}
	}
	return append(all, "")
}
