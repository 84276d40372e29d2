package manual

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/prometheus/promql/parser"
)

type nameSet map[string]bool

func setOf(all ...string) nameSet {
	s := nameSet{}
	for _, one := range all {
		s[one] = true
	}
	return s
}

// expression infers the labels of a PromQL expression's result from those of its metrics.
type expression struct {
	// metrics maps every known metric to its labels.
	metrics map[string]nameSet
	// rated collects the metrics passed to rate or increase. Those functions miss the first increment of a series
	// that does not start at 0.
	rated nameSet
	// values collects the label matchers, as "label=value".
	values nameSet
	// problems lists the unknown metrics and labels.
	problems []string
}

// analyzeExpression parses an expression and returns the labels of its result.
func analyzeExpression(metrics map[string]nameSet, text string) (*expression, nameSet) {
	e := &expression{metrics: metrics, rated: nameSet{}, values: nameSet{}}
	parsed, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		e.problems = append(e.problems, err.Error())
		return e, nil
	}
	return e, e.resultLabels(parsed)
}

func (e *expression) resultLabels(node parser.Expr) nameSet {
	switch n := node.(type) {
	case *parser.VectorSelector:
		return e.selectorLabels(n)
	case *parser.MatrixSelector:
		return e.resultLabels(n.VectorSelector)
	case *parser.SubqueryExpr:
		return e.resultLabels(n.Expr)
	case *parser.ParenExpr:
		return e.resultLabels(n.Expr)
	case *parser.UnaryExpr:
		return e.resultLabels(n.Expr)
	case *parser.AggregateExpr:
		return e.aggregateLabels(n)
	case *parser.BinaryExpr:
		return e.binaryLabels(n)
	case *parser.Call:
		return e.callLabels(n)
	}
	return nameSet{} // a number or string
}

func (e *expression) selectorLabels(n *parser.VectorSelector) nameSet {
	have, ok := e.metrics[n.Name]
	if !ok {
		e.problems = append(e.problems, "there is no metric "+n.Name)
		return nameSet{}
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
	e.requireLabels(n.Name, have, asked)
	return have
}

func (e *expression) requireLabels(what string, have nameSet, labels []string) {
	for _, label := range labels {
		if !have[label] {
			e.problems = append(e.problems, fmt.Sprintf("%s has no label %s, only %v", what, label, slices.Sorted(maps.Keys(have))))
		}
	}
}

func (e *expression) aggregateLabels(n *parser.AggregateExpr) nameSet {
	have := e.resultLabels(n.Expr)
	e.requireLabels(n.Expr.String(), have, n.Grouping)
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

func (e *expression) binaryLabels(n *parser.BinaryExpr) nameSet {
	left, right := e.resultLabels(n.LHS), e.resultLabels(n.RHS)
	match := n.VectorMatching
	if match == nil { // one operand is a scalar
		return setOf(slices.Concat(slices.Collect(maps.Keys(left)), slices.Collect(maps.Keys(right)))...)
	}
	e.requireLabels(n.LHS.String(), left, match.MatchingLabels)
	e.requireLabels(n.RHS.String(), right, match.MatchingLabels)
	e.requireLabels("one side of "+n.String(), setOf(slices.Concat(slices.Collect(maps.Keys(left)), slices.Collect(maps.Keys(right)))...), match.Include)
	if !match.On && len(match.MatchingLabels) == 0 && n.Op != parser.LOR && !maps.Equal(left, right) {
		e.problems = append(e.problems, fmt.Sprintf("the sides of %s have different labels and never match", n))
	}
	switch {
	case match.Card == parser.CardOneToMany:
		return right
	case match.Card == parser.CardOneToOne && match.On:
		return setOf(match.MatchingLabels...)
	}
	return left
}

func (e *expression) callLabels(n *parser.Call) nameSet {
	have := nameSet{}
	for _, arg := range n.Args {
		if got := e.resultLabels(arg); len(got) > 0 {
			have = maps.Clone(got)
		}
	}
	word := func(i int) string { return n.Args[i].(*parser.StringLiteral).Val }
	switch n.Func.Name {
	case "increase", "rate":
		if of, ok := n.Args[0].(*parser.MatrixSelector); ok {
			e.rated[of.VectorSelector.(*parser.VectorSelector).Name] = true
		}
	case "absent":
		return nameSet{}
	case "histogram_quantile":
		e.requireLabels(n.Args[1].String(), have, []string{"le"})
		delete(have, "le")
	case "label_replace":
		if from := word(3); from != "" {
			e.requireLabels(n.Args[0].String(), have, []string{from})
		}
		have[word(1)] = true
	case "label_join":
		for i := 3; i < len(n.Args); i++ {
			e.requireLabels(n.Args[0].String(), have, []string{word(i)})
		}
		have[word(1)] = true
	}
	return have
}

func TestAnalyzeExpression(t *testing.T) {
	t.Parallel()
	metrics := map[string]nameSet{"sent": setOf("type", "job"), "calls_bucket": setOf("job", "le"), "up": setOf("job", "instance")}
	for _, c := range []struct {
		text  string
		want  nameSet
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
		e, got := analyzeExpression(metrics, c.text)
		if diff := cmp.Diff(c.want, got); diff != "" || len(e.problems) != c.wrong {
			t.Errorf("%s: got the faults %q, want %d, and the labels (-want +got):\n%s", c.text, e.problems, c.wrong, diff)
		}
	}
}
