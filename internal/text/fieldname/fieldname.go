// Package fieldname normalizes the names of columns, fields and flags. A name consists of words of letters and numbers.
// Case has no meaning, and every other character only separates words.
package fieldname

import (
	"strings"
	"unicode"
)

// Fold gives spellings such as send_at, "Send at" and sendAt one form: sendat.
func Fold(name string) string { return strings.Join(words(name), "") }

// SnakeCase is like Fold, but joins the words with underscores, so "First Name" becomes first_name.
func SnakeCase(name string) string { return strings.Join(words(name), "_") }

func words(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) })
}
