//lint:file-ignore SA1019 golang.org/x/net/http2 is frozen in favour of net/http.

package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/token"
	"golang.org/x/net/http2"

	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/internal/ingress/api"
)

// baseline is a stateless proxy that forwards each request to APNs and waits for the result before responding. It
// detects no duplicates and loses its requests in a crash. All reported ratios are relative to it, so it must not use
// the server's optimizations.
type baseline struct {
	client *apns2.Client
	topic  string
}

// ServeChain runs the baseline with an APNs account until ctx is cancelled. It prints its URL to
// stdout.
func ServeChain(ctx context.Context, stdout io.Writer, account apns.Config) error {
	h, err := newBaseline(account)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	server := api.NewServer(listener.Addr().String(), h)
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	fmt.Fprintf(stdout, "listening on http://%s\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve baseline: %w", err)
	}
	return nil
}

// newBaseline configures third-party clients with the same connection and header compression
// settings as the server.
func newBaseline(a apns.Config) (*baseline, error) {
	key, err := token.AuthKeyFromFile(a.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("read the key file %q: %w", a.KeyFile, err)
	}
	t, err := a.TLS()
	if err != nil {
		return nil, err
	}
	return &baseline{topic: a.Topic, client: &apns2.Client{
		Host:  a.Endpoint,
		Token: &token.Token{AuthKey: key, KeyID: a.KeyID, TeamID: a.TeamID},
		HTTPClient: &http.Client{Transport: &http2.Transport{
			TLSClientConfig: t, StrictMaxConcurrentStreams: true, DisableCompression: true, MaxEncoderHeaderTableSize: 1,
		}},
	}}, nil
}

// ServeHTTP forwards one push.
func (b *baseline) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 256<<10))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var m struct {
		To struct {
			APNs []struct{ Token string }
		}
		Data struct{ N string }
	}
	if err := json.Unmarshal(body, &m); err != nil || len(m.To.APNs) != 1 {
		http.Error(w, "exactly one APNs token is required", http.StatusBadRequest)
		return
	}
	payload, err := json.Marshal(map[string]any{"aps": map[string]any{"alert": map[string]string{"title": "A measurement", "body": "Number " + m.Data.N + "."}}})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	resp, err := b.client.PushWithContext(r.Context(), &apns2.Notification{
		DeviceToken: m.To.APNs[0].Token, Topic: b.topic, PushType: apns2.PushTypeAlert, Payload: payload,
	})
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadGateway)
	case !resp.Sent():
		http.Error(w, resp.Reason, http.StatusBadGateway)
	default:
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusAccepted)
		_, _ = io.WriteString(w, `{"apns_id": "`+resp.ApnsID+`"}`+"\n")
	}
}
