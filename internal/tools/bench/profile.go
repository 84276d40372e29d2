package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"runtime/pprof"
	"time"
)

const samplesPerSecond = 250 // many kernels cannot sample faster

// profilePrefix starts the line in which a process prints the URL of its profiler.
const profilePrefix = "profile on "

// ServeProfile serves CPU profiles of this process on loopback until ctx is cancelled, and prints
// the URL to stdout. The query sets the duration, as in ?for=5s.
func ServeProfile(ctx context.Context, stdout io.Writer) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	server := &http.Server{ReadHeaderTimeout: timeout, Handler: http.HandlerFunc(handleProfile)}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go func() { _ = server.Serve(listener) }()
	fmt.Fprintf(stdout, "%shttp://%s\n", profilePrefix, listener.Addr())
	return nil
}

func handleProfile(w http.ResponseWriter, r *http.Request) {
	lasts, err := time.ParseDuration(r.URL.Query().Get("for"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	// Package pprof defaults to 100 Hz. It keeps a rate that is already set, but prints a warning
	// (go.dev/issue/79900).
	runtime.SetCPUProfileRate(samplesPerSecond)
	var p bytes.Buffer
	if err := pprof.StartCPUProfile(&p); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	select {
	case <-time.After(lasts):
	case <-r.Context().Done():
	}
	pprof.StopCPUProfile()
	_, _ = p.WriteTo(w) // the client may have disconnected
}

// fetchProfile requests a pprof profile from ServeProfile.
func (b *Run) fetchProfile(ctx context.Context, from string, lasts time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, lasts+timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, from+"/?for="+lasts.String(), nil)
	if err != nil {
		return nil, fmt.Errorf("request profile: %w", err)
	}
	resp, err := b.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("request profile: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("request profile: %s returned %s", from, resp.Status)
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read the profile: %w", err)
	}
	return text, nil
}
