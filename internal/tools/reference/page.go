package main

import (
	"fmt"
	"strings"
)

// page is a Markdown page that is built from top to bottom.
type page struct {
	// name is the file's name, such as settings.md.
	name   string
	blocks []string
}

// newPage starts a page. source names the files that hold its definitions.
func newPage(name, title, source string) *page {
	comment := fmt.Sprintf(`<!-- Generated from %s by "make generate". Do not edit. -->`, source)
	return &page{name: name, blocks: []string{comment, "# " + title}}
}

func (p *page) String() string { return strings.Join(p.blocks, "\n\n") + "\n" }

// heading adds a heading. Level 2 is a section of the page.
func (p *page) heading(level int, title string) {
	p.text(strings.Repeat("#", level) + " " + title)
}

// text adds a paragraph or another block of Markdown.
func (p *page) text(markdown string) {
	p.blocks = append(p.blocks, strings.TrimSpace(markdown))
}

// table adds a table whose cells are Markdown.
func (p *page) table(header []string, rows [][]string) {
	lines := []string{tableRow(header), strings.Repeat("|---", len(header)) + "|"}
	for _, row := range rows {
		lines = append(lines, tableRow(row))
	}
	p.text(strings.Join(lines, "\n"))
}

// tableRow joins the lines of each cell and escapes its pipes.
func tableRow(cells []string) string {
	row := "|"
	for _, cell := range cells {
		row += " " + strings.ReplaceAll(strings.Join(strings.Fields(cell), " "), "|", `\|`) + " |"
	}
	return row
}

// code returns each name as a code span, separated by commas.
func code(names ...string) string {
	if len(names) == 0 {
		return ""
	}
	return "`" + strings.Join(names, "`, `") + "`"
}
