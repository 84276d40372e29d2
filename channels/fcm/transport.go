package fcm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
)

// The Firebase SDK receives these made-up HTTP statuses in place of failures that it would retry.
const (
	// statusLost replaces a network error.
	statusLost = 599
	// statusUnavailable replaces a 503.
	statusUnavailable = 598
)

// attempt carries per-request state through the SDK to the transport.
type attempt struct {
	bearer string
	// call is identified in headers. It is nil for requests sent directly to Google.
	call *channels.Call
	// tried is set when the SDK calls the transport.
	tried bool
}

type attemptKey struct{}

var errNoAttempt = errors.New("internal error: the HTTP request does not belong to a delivery attempt")

// once is a transport that prevents the SDK's retries, which cannot be disabled. The SDK
// retries transport errors, unreadable bodies and 503, so this transport replaces them with
// synthetic statuses. The underlying transport records the real response in the Guard.
type once struct{ next http.RoundTripper }

func (o once) RoundTrip(req *http.Request) (*http.Response, error) {
	a, _ := req.Context().Value(attemptKey{}).(*attempt)
	if a == nil {
		return localResponse(req, statusLost, errNoAttempt.Error()), nil
	}
	a.tried = true
	r := req.WithContext(req.Context())
	r.Header = req.Header.Clone()
	r.Header.Set("Authorization", "Bearer "+a.bearer)
	if a.call != nil {
		adapter.SetAttemptHeaders(r.Header, a.call)
	}
	resp, err := o.next.RoundTrip(r)
	if err != nil {
		return localResponse(req, statusLost, ""), nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return localResponse(req, statusLost, ""), nil
	}
	if resp.StatusCode == http.StatusServiceUnavailable {
		return localResponse(req, statusUnavailable, ""), nil
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// localResponse builds an HTTP response locally, to pass to the Firebase SDK in place of
// the real result.
func localResponse(req *http.Request, status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{},
		Body: io.NopCloser(strings.NewReader(body)), ContentLength: int64(len(body)), Request: req}
}

func (o once) CloseIdleConnections() {
	(&http.Client{Transport: o.next}).CloseIdleConnections()
}

func withAttempt(ctx context.Context, a *attempt) context.Context {
	return context.WithValue(ctx, attemptKey{}, a)
}
