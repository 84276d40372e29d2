package main

import (
	"fmt"
	"io/fs"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/engine/status"
)

// alertRule is a rule of a Prometheus rule file. Alert is empty for a recording rule.
type alertRule struct {
	Alert       string
	Labels      struct{ Severity string }
	Annotations struct{ Description string }
}

func alertsPage(repo fs.FS) (*page, error) {
	p := newPage("alerts.md", "Alerts", "deploy/prometheus/*rules.yaml and internal/engine/status/degradations.go")
	p.text("A `page` means that messages are blocked or may be duplicated until you act. Handle a `ticket` the same day. " +
		"The [rules](../../deploy/prometheus) have the thresholds. Most alerts clear a few minutes after the fix, and some take an hour.")
	for _, section := range []struct{ title, file string }{{"Server", "rules.yaml"}, {"Relay", "relay_rules.yaml"}} {
		alerts, err := readAlerts(repo, "deploy/prometheus/"+section.file)
		if err != nil {
			return nil, err
		}
		p.heading(2, section.title)
		for _, a := range alerts {
			p.heading(3, a.Alert)
			p.text(code(a.Labels.Severity) + ". " + annotationMarkdown(a.Annotations.Description))
		}
	}
	addDegradedComponents(p)
	return p, nil
}

func readAlerts(repo fs.FS, name string) ([]alertRule, error) {
	text, err := fs.ReadFile(repo, name)
	if err != nil {
		return nil, err
	}
	var file struct{ Groups []struct{ Rules []alertRule } }
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("parse %s: %w", name, err)
	}
	var alerts []alertRule
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if rule.Alert == "" {
				continue
			}
			if text := rule.Annotations.Description; text == "" || strings.Contains(text, "{{") {
				return nil, fmt.Errorf("%s: %s needs a description without templates", name, rule.Alert)
			}
			alerts = append(alerts, rule)
		}
	}
	return alerts, nil
}

func addDegradedComponents(p *page) {
	p.heading(2, "Degraded components")
	p.text("`/readyz` lists these values under `degraded`, with details under `faults`. The value `account:NAME` usually " +
		"means that the account has stopped sending or rejects nearly all messages, so first read its last response.")
	var rows [][]string
	for _, kind := range status.ListDegradations() {
		component, text := kind.Component, kind.Summary+". "+kind.Remedy
		if strings.HasSuffix(component, ":") {
			component += "NAME"
			text = "NAME: " + text
		}
		rows = append(rows, []string{code(component), annotationMarkdown(text)})
	}
	p.table([]string{"Value", "Meaning and action"}, rows)
}
