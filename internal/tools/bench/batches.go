package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// batchSize is the number of notifications in each batch request.
const batchSize = 100

// Batches is the throughput and cost of sending in batches. Its ratios are relative to the baseline, which sends one
// notification per request, in the same rounds.
type Batches struct {
	Size int `json:"size"`
	// InFlight is the number of concurrent batch requests.
	InFlight   int          `json:"in_flight"`
	Throughput []Throughput `json:"throughput"`
	Processor  []Processor  `json:"processor"`
	Stores     []Stores     `json:"stores,omitempty"`
}

// batchesInFlight returns the number of concurrent batch requests: four by default.
func (s *Settings) batchesInFlight() int { return max(1, s.InFlight/25) }

// sendBatch sends one batch. It returns an error unless every item is accepted.
func (b *Run) sendBatch(ctx context.Context, s *target) error {
	var probes [batchSize]int
	body, now := append(make([]byte, 0, 256*batchSize), `{"notifications": [`...), time.Now()
	for i := range probes {
		if i > 0 {
			body = append(body, ',')
		}
		probes[i] = b.load.addProbe(now)
		token := b.load.token(probes[i])
		body = appendRequest(body, s.typ, token, strconv.Itoa(probes[i]), `, "key": "`+idempotencyKey(token)+`"`)
	}
	if err := b.postBatch(ctx, s.base, append(body, "]}"...)); err != nil {
		return fmt.Errorf("send to %s: %w", s.name, err)
	}
	now = time.Now()
	for _, n := range probes {
		b.load.recordResponse(n, now)
	}
	return nil
}

func (b *Run) postBatch(ctx context.Context, base string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/v1/batches", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := b.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && bytes.Count(text, []byte(`"status":202`)) != batchSize {
		return &statusError{resp.Status, string(text)}
	}
	return err
}
