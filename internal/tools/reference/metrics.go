package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"slices"
	"strconv"
	"strings"
)

type metric struct {
	name, kind, help string
	labels           []string
}

func metricsPage(repo fs.FS) (*page, error) {
	p := newPage("metrics.md", "Metrics", "the metrics' definitions in delivery/ and internal/")
	p.text("Nodes and relays serve Prometheus metrics at `/metrics`. To combine nodes, sum the counters and histograms. " +
		"Use `max` for the gauges about the queue, pauses, caps and events, because every node reports the same value.")
	for _, section := range []struct {
		title string
		dirs  []string
	}{
		{"Server", []string{"delivery", "internal/buildinfo", "internal/engine", "internal/ingress", "internal/server"}},
		{"Relay", []string{"internal/buildinfo", "internal/relay"}},
	} {
		metrics, err := readMetrics(repo, section.dirs)
		if err != nil {
			return nil, err
		}
		var rows [][]string
		for _, m := range metrics {
			rows = append(rows, []string{code(m.name), m.kind, code(m.labels...), annotationMarkdown(m.help)})
		}
		p.heading(2, section.title)
		p.table([]string{"Metric", "Type", "Labels", "Description"}, rows)
	}
	return p, nil
}

// readMetrics returns the metrics that are defined below dirs, sorted by name. It reads the source, because a running
// server registers some metrics only with Redis, TLS or events, and reveals a metric's type only once it has a sample.
func readMetrics(repo fs.FS, dirs []string) ([]metric, error) {
	var metrics []metric
	for _, dir := range dirs {
		err := fs.WalkDir(repo, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(repo, name)
			if err != nil {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for node := range ast.Preorder(file) {
				if call, ok := node.(*ast.CallExpr); ok {
					if m, ok := parseMetric(call); ok {
						metrics = append(metrics, m)
					}
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(metrics, func(a, b metric) int { return cmp.Compare(a.name, b.name) })
	return metrics, nil
}

// parseMetric recognizes a call whose arguments are either Prometheus's options and the labels, or a name, a help text
// and the labels.
func parseMetric(call *ast.CallExpr) (metric, bool) {
	if len(call.Args) == 0 {
		return metric{}, false
	}
	var m metric
	if options, ok := call.Args[0].(*ast.CompositeLit); ok {
		m = parseMetricOptions(options)
	} else if len(call.Args) > 1 {
		m.name = stringLiteral(call.Args[0])
		m.help = stringLiteral(call.Args[1])
	}
	for _, arg := range call.Args[1:] {
		elements := []ast.Expr{arg}
		if list, ok := arg.(*ast.CompositeLit); ok {
			elements = list.Elts
		}
		for _, element := range elements {
			if label := stringLiteral(element); label != "" && label != m.help {
				m.labels = append(m.labels, label)
			}
		}
	}
	m.kind = metricKind(types.ExprString(call.Fun))
	return m, strings.HasPrefix(m.name, "notifier_") && m.help != ""
}

func parseMetricOptions(options *ast.CompositeLit) (m metric) {
	for _, element := range options.Elts {
		field, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		switch types.ExprString(field.Key) {
		case "Name":
			m.name = stringLiteral(field.Value)
		case "Help":
			m.help = stringLiteral(field.Value)
		case "ConstLabels":
			for node := range ast.Preorder(field.Value) {
				if label, ok := node.(*ast.KeyValueExpr); ok {
					m.labels = append(m.labels, stringLiteral(label.Key))
				}
			}
		}
	}
	return m
}

// metricKind derives a metric's type from the name of its constructor. All custom collectors export gauges.
func metricKind(constructor string) string {
	switch {
	case strings.Contains(constructor, "Counter"):
		return "counter"
	case strings.Contains(constructor, "Histogram"):
		return "histogram"
	}
	return "gauge"
}

// stringLiteral returns the value of e, or "" if e is not a string literal.
func stringLiteral(e ast.Expr) string {
	literal, ok := e.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value) // the parser has validated it
	return text
}
