package e2e

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func (s *Server) Metrics() string {
	s.T.Helper()
	res, err := testkit.Client.Get(s.URL() + "/metrics")
	if err != nil {
		s.T.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		s.T.Fatalf("metrics: %s, %v", res.Status, err)
	}
	return string(text)
}

// Metric returns the sum of all series of a metric.
func (s *Server) Metric(name string) float64 { return s.SumMetricWithLabel(name, "") }

// SumMetricWithLabel returns the sum of the series whose labels contain the given text.
func (s *Server) SumMetricWithLabel(name, label string) float64 {
	s.T.Helper()
	return SumSeries(s.T, s.Metrics(), name, label)
}

func SumSeries(t testing.TB, metrics, name, label string) (sum float64) {
	t.Helper()
	for line := range strings.Lines(metrics) {
		if rest, ok := strings.CutPrefix(line, name); ok && (rest[0] == '{' || rest[0] == ' ') && strings.Contains(rest, label) {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:]), 64)
			if err != nil {
				t.Fatal(err)
			}
			sum += v
		}
	}
	return sum
}
