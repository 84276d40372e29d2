package calls

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
)

func TestReserveData_LimitsWaitingRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		svc, text := NewService(Config{Limits: NewLimits(), Registerer: prometheus.NewRegistry()}), bytes.Repeat([]byte("{}"), MaxBody/2)
		all, err := svc.ReserveData(t.Context(), text, nil)
		if err != nil {
			t.Fatalf("a request above the whole budget must run alone: %v", err)
		}
		const mayWait = maxUndecodedBytes / MaxBody
		results := make(chan error, mayWait+1)
		for range cap(results) {
			go func() {
				data, err := svc.ReserveData(t.Context(), text, nil)
				data.Release()
				results <- err
			}()
		}
		if err := <-results; !hasCode(err, notifier.CodeOverloaded) {
			t.Errorf("one request too many: got %v, want overloaded", err)
		}
		all.Release()
		for range mayWait {
			if err := <-results; err != nil {
				t.Errorf("after the memory was released: %v", err)
			}
		}
	})
}
