package cli

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// The error message tells the user whether the server may have accepted the request.
func TestSend_BadResponses(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		serve http.HandlerFunc
		want  string
	}{
		"connection dropped": {
			func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
			"the notification may have been accepted; retry with the same -key",
		},
		"answer cut": {
			func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.Header().Set("Content-Length", "100")
				_, _ = w.Write([]byte(`{"id":`))
			},
			"the notification may have been accepted; retry with the same -key",
		},
		"fault of the server": {
			func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = w.Write([]byte("{\"code\":\"overloaded\",\"detail\":\"too many \\u001b[31mrequests\\nat once\"}"))
			},
			"overloaded: too many ·[31mrequests·at once; the notification may have been accepted; retry with the same -key",
		},
		"another server": {
			func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", http.StatusBadGateway) },
			"returned 502 Bad Gateway and does not appear to be a notifier server; check -server",
		},
		"plain HTTP on a TLS port": {
			func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, "Client sent an HTTP request to an HTTPS server.", http.StatusBadRequest)
			},
			`returned 400 Bad Request: "Client sent an HTTP request to an HTTPS server."; check -server`,
		},
		"a proxy's body limit": {
			func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, "<html>", http.StatusRequestEntityTooLarge)
			},
			"returned 413 Request Entity Too Large; raise its body limit",
		},
		"not a notification": {
			func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				_, _ = w.Write([]byte(`{"ok":true}`))
			},
			"the response is not a notification",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(tc.serve)
			t.Cleanup(server.Close)
			_, stderr, code := newCLI(t, nil).run(sendArgs(server.URL, nil)...)
			if code != 1 || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, tc.want) {
				t.Errorf("got %d, %q; want one line with %q", code, stderr, tc.want)
			}
		})
	}
}

// The idempotency key has characters that would need quoting in a header.
func TestSend_Replay(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	args := sendArgs(s.url, map[string]string{"-key": `"order\42"`})
	if _, stderr, code := c.run(args...); code != 0 || stderr != "" {
		t.Errorf("got %d, %q, want nothing said of the first", code, stderr)
	}
	id, _, _ := strings.Cut(c.mustRun("status", "-server", s.url, "-key", `"order\42"`), " ")
	stdout, stderr, code := c.run(args...)
	if want := "send: " + id + " was already accepted with this idempotency key; no new notification was created; to send it again if its policy allows that, "; code != 0 || !strings.HasPrefix(stderr, want) {
		t.Errorf("again: got %d, %q, want %q", code, stderr, want)
	}
	if !strings.HasPrefix(stdout, `{"id":"`+id+`"`) || len(sim.Effects()) != 1 {
		t.Errorf("again: got %s and %d effects, want the first and its one", stdout, len(sim.Effects()))
	}
}

func TestSend_ShowsNoPassword(t *testing.T) {
	t.Parallel()
	_, stderr, code := newCLI(t, nil).run(sendArgs("http://ann:hunter2@"+closedPort, nil)...)
	if code != 1 || !strings.Contains(stderr, "cannot reach http://"+closedPort) || strings.Contains(stderr, "hunter2") {
		t.Errorf("got %d, %q, want the server's address alone", code, stderr)
	}
}

func TestSend_FollowsNoRedirect(t *testing.T) {
	t.Parallel()
	var reached atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	t.Cleanup(other.Close)
	server := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	t.Cleanup(server.Close)
	_, stderr, code := newCLI(t, map[string]string{"NOTIFIER_API_KEY": "secret-key"}).run(sendArgs(server.URL, nil)...)
	if code != 1 || reached.Load() {
		t.Errorf("got %d, %q, reached %v; want the redirect refused", code, stderr, reached.Load())
	}
}

// The command polls if the server ignores "Prefer: wait".
func TestSend_Polls(t *testing.T) {
	t.Parallel()
	var gets atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		state := "pending"
		if r.Method == http.MethodGet && gets.Add(1) == 2 {
			state = "sent"
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"id":"ntf_06h2vpm4j1o01719i8kufcr8u0","state":"` + state + `"}`))
	}))
	t.Cleanup(server.Close)
	out := newCLI(t, nil).mustRun(sendArgs(server.URL, nil)...)
	if !strings.Contains(out, `"state":"sent"`) || gets.Load() != 2 {
		t.Errorf("got %s after %d reads, want sent after 2", out, gets.Load())
	}
}

// A port that is out of range is a usage error, not an unreachable server.
func TestNewClient_InvalidPort(t *testing.T) {
	t.Parallel()
	for _, server := range []string{"http://127.0.0.1:65536", "https://notify.example.com:99999/path", "http://[::1]:0"} {
		for flag, variable := range map[string]string{server: "", "": server} {
			_, err := newClient(flag, &process{getenv: func(string) string { return variable }})
			if err == nil || !strings.Contains(err.Error(), "-server or NOTIFIER_SERVER: invalid port ") {
				t.Errorf("-server %q, NOTIFIER_SERVER=%s: got %v, want its port refused", flag, variable, err)
			}
		}
	}
}
