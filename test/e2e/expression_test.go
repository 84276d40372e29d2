package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/prometheus/promql/parser"
)

// names is a set of labels, or of metrics.
type names map[string]bool

func setOf(all ...string) names {
	s := names{}
	for _, one := range all {
		s[one] = true
	}
	return s
}

// expression follows the labels through a PromQL expression, from the metrics that it
// reads to its result.
type expression struct {
	// metrics has the labels of each metric that there is.
	metrics map[string]names
	// grown are the metrics whose growth it takes: without a first value of 0 they hide
	// their first event.
	grown names
	// values are what it compares labels with, as label=value.
	values names
	// wrong is what it names and does not exist.
	wrong []string
}

// readExpression returns the labels of the result.
func readExpression(metrics map[string]names, text string) (*expression, names) {
	e := &expression{metrics: metrics, grown: names{}, values: names{}}
	parsed, err := parser.ParseExpr(text)
	if err != nil {
		e.wrong = append(e.wrong, err.Error())
		return e, nil
	}
	return e, e.labels(parsed)
}

func (e *expression) labels(node parser.Expr) names {
	switch n := node.(type) {
	case *parser.VectorSelector:
		return e.selected(n)
	case *parser.MatrixSelector:
		return e.labels(n.VectorSelector)
	case *parser.SubqueryExpr:
		return e.labels(n.Expr)
	case *parser.ParenExpr:
		return e.labels(n.Expr)
	case *parser.UnaryExpr:
		return e.labels(n.Expr)
	case *parser.AggregateExpr:
		return e.aggregated(n)
	case *parser.BinaryExpr:
		return e.combined(n)
	case *parser.Call:
		return e.called(n)
	}
	return names{} // a number or a text
}

func (e *expression) selected(n *parser.VectorSelector) names {
	have, ok := e.metrics[n.Name]
	if !ok {
		e.wrong = append(e.wrong, "there is no metric "+n.Name)
		return names{}
	}
	var asked []string
	for _, m := range n.LabelMatchers {
		if m.Name == "__name__" {
			continue
		}
		asked = append(asked, m.Name)
		for value := range strings.SplitSeq(m.Value, "|") {
			e.values[m.Name+"="+value] = true
		}
	}
	e.want(n.Name, have, asked)
	return have
}

func (e *expression) want(what string, have names, labels []string) {
	for _, label := range labels {
		if !have[label] {
			e.wrong = append(e.wrong, fmt.Sprintf("%s has no label %s, only %v", what, label, slices.Sorted(maps.Keys(have))))
		}
	}
}

func (e *expression) aggregated(n *parser.AggregateExpr) names {
	have := e.labels(n.Expr)
	e.want(n.Expr.String(), have, n.Grouping)
	switch by := setOf(n.Grouping...); {
	case !n.Without && (n.Op == parser.TOPK || n.Op == parser.BOTTOMK):
		return have
	case !n.Without:
		return by
	default:
		left := maps.Clone(have)
		maps.DeleteFunc(left, func(label string, _ bool) bool { return by[label] })
		return left
	}
}

func (e *expression) combined(n *parser.BinaryExpr) names {
	left, right := e.labels(n.LHS), e.labels(n.RHS)
	match := n.VectorMatching
	if match == nil { // one side is a number
		return setOf(slices.Concat(slices.Collect(maps.Keys(left)), slices.Collect(maps.Keys(right)))...)
	}
	e.want(n.LHS.String(), left, match.MatchingLabels)
	e.want(n.RHS.String(), right, match.MatchingLabels)
	e.want("one side of "+n.String(), setOf(slices.Concat(slices.Collect(maps.Keys(left)), slices.Collect(maps.Keys(right)))...), match.Include)
	if !match.On && len(match.MatchingLabels) == 0 && n.Op != parser.LOR && !maps.Equal(left, right) {
		e.wrong = append(e.wrong, fmt.Sprintf("the sides of %s have different labels and never match", n))
	}
	switch {
	case match.Card == parser.CardOneToMany:
		return right
	case match.Card == parser.CardOneToOne && match.On:
		return setOf(match.MatchingLabels...)
	}
	return left
}

func (e *expression) called(n *parser.Call) names {
	have := names{}
	for _, arg := range n.Args {
		if got := e.labels(arg); len(got) > 0 {
			have = maps.Clone(got)
		}
	}
	word := func(i int) string { return n.Args[i].(*parser.StringLiteral).Val }
	switch n.Func.Name {
	case "increase", "rate":
		if of, ok := n.Args[0].(*parser.MatrixSelector); ok {
			e.grown[of.VectorSelector.(*parser.VectorSelector).Name] = true
		}
	case "absent":
		return names{}
	case "histogram_quantile":
		e.want(n.Args[1].String(), have, []string{"le"})
		delete(have, "le")
	case "label_replace":
		if from := word(3); from != "" {
			e.want(n.Args[0].String(), have, []string{from})
		}
		have[word(1)] = true
	case "label_join":
		for i := 3; i < len(n.Args); i++ {
			e.want(n.Args[0].String(), have, []string{word(i)})
		}
		have[word(1)] = true
	}
	return have
}

func TestReadExpression(t *testing.T) {
	t.Parallel()
	metrics := map[string]names{"sent": setOf("type", "job"), "calls_bucket": setOf("job", "le"), "up": setOf("job", "instance")}
	for _, c := range []struct {
		text  string
		want  names
		wrong int
	}{
		{`sum by (type) (rate(sent{job="a"}[5m]))`, setOf("type"), 0},
		{`histogram_quantile(0.9, sum by (le, job) (rate(calls_bucket[5m]))) > 3`, setOf("job"), 0},
		{`label_replace(absent(up), "job", "x", "", "")`, setOf("job"), 0},
		{`sum without (type) (sent) unless on (job) up == 0`, setOf("job"), 0},
		{`sum by (type, job) (sent) / on (job) up`, setOf("job"), 0},
		{`sum by (typ) (sent)`, setOf("typ"), 1},
		{`sent{typ="a"} + send`, setOf("type", "job"), 3},
		{`histogram_quantile(0.9, sum by (job) (rate(calls_bucket[5m])))`, setOf("job"), 1},
		{`sent and on (type) up`, setOf("type", "job"), 1},
		{`sent and up`, setOf("type", "job"), 1},
		{`sum by (`, nil, 1},
	} {
		e, got := readExpression(metrics, c.text)
		if diff := cmp.Diff(c.want, got); diff != "" || len(e.wrong) != c.wrong {
			t.Errorf("%s: got the faults %q, want %d, and the labels (-want +got):\n%s", c.text, e.wrong, c.wrong, diff)
		}
	}
}
