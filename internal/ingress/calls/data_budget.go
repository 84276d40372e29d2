package calls

import (
	"bytes"
	"context"
	"time"

	"golang.org/x/sync/semaphore"
)

// Decoded JSON can take 70 times the memory of its text, so the size of a body does not limit it.
const (
	// maxDecodedBytes limits the decoded data of the requests in progress. High priority has as much again.
	maxDecodedBytes = 32 << 20
	// Data of up to smallData bytes is exempt, because the number of requests is limited.
	smallData = 32 << 10
	// maxUndecodedBytes limits the text of the requests that wait for memory, and maxDataWait limits their wait.
	maxUndecodedBytes = 64 << 20
	maxDataWait       = 5 * time.Second

	// The approximate memory of a small map, and of a slice or a further value in either.
	objectBytes = 352
	valueBytes  = 48
)

// dataBudget limits the memory of template data from decoding until the commit.
type dataBudget struct{ decoded, undecoded *semaphore.Weighted }

func newDataBudget() dataBudget {
	return dataBudget{semaphore.NewWeighted(maxDecodedBytes), semaphore.NewWeighted(maxUndecodedBytes)}
}

// textSize returns the size of a request without its attachments, which count against BodyBudget.
func textSize(text []byte) int64 { return int64(min(len(text), MaxBody)) }

// estimateDecodedSize returns the memory of decoded JSON. It is too high for strings that contain punctuation.
func estimateDecodedSize(text []byte) int64 {
	objects := bytes.Count(text, []byte("{"))
	values := bytes.Count(text, []byte("[")) + bytes.Count(text, []byte(","))
	return textSize(text) + int64(objects)*objectBytes + int64(values)*valueBytes
}

// DataReservation is memory for a request's decoded data. The zero value is empty.
type DataReservation struct {
	decoded *semaphore.Weighted
	bytes   int64
}

// Release frees the memory. It is idempotent.
func (r *DataReservation) Release() {
	if r.bytes > 0 {
		r.decoded.Release(r.bytes)
		r.bytes = 0
	}
}

// ReserveData waits for the memory to decode a request's JSON text, or returns CodeOverloaded. sendType is as in
// AcquireSlot. Batch items are limited by MaxActiveItems instead.
func (svc *Service) ReserveData(ctx context.Context, text []byte, sendType func() string) (DataReservation, error) {
	size := min(estimateDecodedSize(text), maxDecodedBytes)
	if size <= smallData {
		return DataReservation{}, nil
	}
	budget := svc.Limits.data
	if budget.decoded.TryAcquire(size) {
		return DataReservation{budget.decoded, size}, nil
	}
	if svc.isUrgent(sendType) {
		budget = svc.Limits.urgentData
	}
	if budget.undecoded.TryAcquire(textSize(text)) {
		defer budget.undecoded.Release(textSize(text))
		ctx, cancel := context.WithTimeout(ctx, maxDataWait)
		defer cancel()
		if budget.decoded.Acquire(ctx, size) == nil {
			return DataReservation{budget.decoded, size}, nil
		}
	}
	return DataReservation{}, Overloaded("too many requests with large data are in progress; nothing was stored, retry later")
}
