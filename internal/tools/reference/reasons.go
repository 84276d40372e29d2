package main

import (
	"io/fs"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/dashboard"
)

func reasonsPage(fs.FS) (*page, error) {
	p := newPage("reasons.md", "Reasons", "internal/ingress/dashboard/reasons.go")
	p.text("A `reason` explains a delivery's [state](../concepts/terms.md#delivery-states) or an attempt's outcome. For a webhook, the " +
		"provider is the receiver. Later releases can add reasons, so a program that meets an unknown one should decide by the state.")
	for _, section := range []struct {
		title, intro string
		reasons      []notifier.Reason
	}{
		{"Pending deliveries", "Waiting uses no attempts, but a delivery can expire while it waits.", notifier.AllWaitReasons()},
		{"Finished deliveries", "The [actions guide](../guides/actions.md) shows how to resolve and redrive.", notifier.AllEndReasons()},
		{"Attempts", "Only attempts have these reasons. `notifier status` lists a notification's attempts.", notifier.AllAttemptReasons()},
	} {
		var rows [][]string
		for _, r := range section.reasons {
			meaning, nextStep := dashboard.DescribeReason(r)
			rows = append(rows, []string{code(string(r)), annotationMarkdown(meaning), annotationMarkdown(nextStep)})
		}
		p.heading(2, section.title)
		p.text(section.intro)
		p.table([]string{"Reason", "Meaning", "What to do"}, rows)
	}
	return p, nil
}
