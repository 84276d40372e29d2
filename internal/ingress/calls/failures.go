package calls

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// Source is the way in which a request reached the server.
type Source string

// The values of the source label. SourceItem is an item of a batch or fan-out, over either API.
const (
	SourceHTTP        Source = "http"
	SourceGRPC        Source = "grpc"
	SourceItem        Source = "item"
	SourceReceipt     Source = "receipt"
	SourceUnsubscribe Source = "unsubscribe"
	SourceDashboard   Source = "dashboard"
)

// newFailureCounter creates every series, because Prometheus sees no increase in one that first appears above 0.
func newFailureCounter() *prometheus.CounterVec {
	failed := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "notifier_failed_requests_total",
		Help: `Requests that failed with a server error. The source is "http", "grpc", "item" (of a batch or fan-out), "receipt", "unsubscribe" or "dashboard".`,
	}, []string{"source", "code"})
	for _, source := range []Source{SourceHTTP, SourceGRPC, SourceItem, SourceReceipt, SourceUnsubscribe, SourceDashboard} {
		for _, code := range serverErrorCodes() {
			failed.WithLabelValues(string(source), string(code))
		}
	}
	return failed
}

// RecordFailure counts a request that failed with err, unless the client caused the error or cancelled a read.
func (svc *Service) RecordFailure(source Source, err error) {
	if code := PublicError(err).Code; IsServerError(code) && !errors.Is(err, context.Canceled) {
		svc.failed.WithLabelValues(string(source), string(code)).Inc()
	}
}
