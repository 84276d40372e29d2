package streams

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

func TestConn_HealthCheckCountsEveryKindOfFailure(t *testing.T) {
	t.Parallel()
	const reset = "reset"
	for name, responses := range map[string][maxFailures]string{
		"server errors other than 500": {"502", "503", "504"},
		"resets and a server error":    {reset, "500", reset},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := connectPeer(t, func(p *testPeer) {
				for f := p.nextFrame(); f != nil; f = p.nextFrame() {
					data, ok := f.(*http2.DataFrame)
					if !ok {
						continue
					}
					if response := responses[data.StreamID/2%maxFailures]; response == reset {
						_ = p.WriteRSTStream(data.StreamID, http2.ErrCodeInternal)
					} else {
						p.writeStatus(data.StreamID, response)
					}
				}
			})
			for range responses {
				if _, err := c.roundTrip(t.Context(), newRequest("{}")); errors.Is(err, errRetired) {
					t.Fatalf("%s: the connection was retired before the health check", name)
				}
			}
			time.Sleep(checkInterval + time.Second)
			if _, err := c.roundTrip(t.Context(), newRequest("{}")); !errors.Is(err, errRetired) {
				t.Errorf("%s: got %v, want %v", name, err, errRetired)
			}
		})
	}
}
