package apns

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/adapter"
)

// attempt holds the parts of a request that apns2 cannot supply. It travels in
// the request's context.
type attempt struct {
	// payload is the stored body. apns2 would escape <, > and & in it, which can
	// take an accepted payload over Apple's size limit.
	payload []byte
	// bearer is the authentication token for this request. The Sender chooses it, instead
	// of the apns2 library, so that it can renew exactly this token if Apple reports it as
	// expired.
	bearer string
	// call is identified in headers. It is nil for requests sent directly to Apple.
	call *channels.Call
}

type attemptKey struct{}

// attemptTransport adds the payload and the authentication token to each request that
// the apns2 library builds, then passes the request to the next transport.
type attemptTransport struct{ next http.RoundTripper }

func (t attemptTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	a, ok := req.Context().Value(attemptKey{}).(*attempt)
	if !ok {
		return nil, errors.New("internal error: the HTTP request does not belong to a delivery attempt")
	}
	// apns2 builds the header for this one request, so it is modified without a copy.
	r := req.WithContext(req.Context())
	r.Body, r.ContentLength, r.GetBody = io.NopCloser(bytes.NewReader(a.payload)), int64(len(a.payload)), nil
	r.Header.Set("Authorization", "bearer "+a.bearer)
	r.Header["User-Agent"] = nil // omits the default
	if a.call != nil {
		adapter.SetAttemptHeaders(r.Header, a.call)
	}
	return t.next.RoundTrip(r)
}

func (t attemptTransport) CloseIdleConnections() {
	(&http.Client{Transport: t.next}).CloseIdleConnections()
}
