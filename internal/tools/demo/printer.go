package demo

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// terminalWidth is the maximum length of a printed line.
const terminalWidth = 80

type printer struct {
	w     io.Writer
	began time.Time
	// printedAt is when the last line was printed.
	printedAt time.Time
	// err is the first write error.
	err error
}

// printf prints text without wrapping it.
func (s *printer) printf(format string, args ...any) {
	s.printedAt = time.Now()
	if _, err := fmt.Fprintf(s.w, format+"\n", args...); err != nil && s.err == nil {
		s.err = err
	}
}

// maxSilence is how long the demo may wait without printing anything.
const maxSilence = 3 * time.Second

// printWaiting prints what the demo is waiting for, unless something was printed recently.
func (s *printer) printWaiting(what string) {
	if time.Since(s.printedAt) >= maxSilence {
		s.printEvent(byClient, "waiting for %s", what)
	}
}

func (s *printer) printHeading(format string, args ...any) {
	s.printf("\n"+format, args...)
}

// printConclusion ends a scene by printing text, or the unexpected results if there are any.
func (s *printer) printConclusion(text string, unexpected []string) {
	if len(unexpected) == 0 {
		s.printIndented(eventMargin, "→ "+text)
	}
	for _, a := range truncateList(unexpected) {
		s.printIndented(eventMargin, "UNEXPECTED: "+a)
	}
}

func (s *printer) printIndented(indent int, text string) {
	for _, line := range wrapText(text, terminalWidth-indent) {
		s.printf("%*s%s", indent, "", line)
	}
}

// truncateList replaces the tail of a long list with a count.
func truncateList(list []string) []string {
	const most = 3
	if len(list) <= most+1 {
		return list
	}
	return append(slices.Clone(list[:most]), fmt.Sprintf("and %d more", len(list)-most))
}

// The sources of events.
const (
	byClient   = "client"
	byProvider = "provider"
	byBackup   = "backup"
	byNotifier = "notifier"
	byDevice   = "device"
)

// eventMargin is the width of the time and source columns.
const eventMargin = 16

// printEvent prints an event with the current time.
func (s *printer) printEvent(who, format string, args ...any) {
	s.printEventAt(time.Now(), who, format, args...)
}

func (s *printer) printEventAt(t time.Time, who, format string, args ...any) {
	head := fmt.Sprintf("%5.2fs %-8s ", max(0, t.Sub(s.began).Seconds()), who)
	for _, line := range wrapText(fmt.Sprintf(format, args...), terminalWidth-eventMargin) {
		s.printf("%-*s%s", eventMargin, head, line)
		head = ""
	}
}

// wrapText splits text at spaces into lines of at most width runes. Continuation lines are
// indented.
func wrapText(text string, width int) []string {
	var lines []string
	for indent := ""; ; indent = "  " {
		text = indent + text
		if len([]rune(text)) <= width {
			return append(lines, text)
		}
		cut := strings.LastIndex(string([]rune(text)[:width+1]), " ")
		if cut <= len(indent) {
			return append(lines, text) // one long word
		}
		lines = append(lines, strings.TrimRight(text[:cut], " "))
		text = strings.TrimLeft(text[cut:], " ")
	}
}
