package main

import "regexp"

var (
	quotedText = regexp.MustCompile(`"([^"]+)"`)
	// manualPath matches the path or URL of a page of the manual, and captures its part below docs/.
	manualPath = regexp.MustCompile(`(?:https://\S+/)?docs/([\w/-]+\.md(?:#[\w-]+)?)`)
)

// annotationMarkdown converts plain text that a program shows, such as an alert's annotation or a metric's help.
// Quoted text becomes code, and a page of the manual becomes a link.
func annotationMarkdown(text string) string {
	return manualPath.ReplaceAllString(quotedText.ReplaceAllString(text, "`$1`"), "[$1](../$1)")
}
