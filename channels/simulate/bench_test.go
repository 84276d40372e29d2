package simulate

import (
	"net/http"
	"sync/atomic"
	"testing"
)

// BenchmarkAPNs keeps 100 pushes in flight on one connection. The result includes the client's CPU time.
func BenchmarkAPNs(b *testing.B) {
	s, err := Start(Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = s.Close() })
	c := newAPNsClient(b, s)
	var failed atomic.Int64
	b.ReportAllocs()
	b.SetParallelism(50)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if got := c.do(c.newRequest(b.Context(), nil)); got.Status != http.StatusOK {
				failed.Add(1)
			}
		}
	})
	if n := failed.Load(); n > 0 {
		b.Errorf("%d of %d pushes failed", n, b.N)
	}
}
