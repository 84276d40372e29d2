package service

import (
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestProbeFilter(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	s := httptest.NewUnstartedServer(nil)
	s.Config.ErrorLog = slog.NewLogLogger(probeFilter{slog.NewTextHandler(&log, nil)}, slog.LevelWarn)
	s.StartTLS()
	for _, sent := range []string{"", "not a handshake"} {
		conn, err := net.DialTCP("tcp", nil, s.Listener.Addr().(*net.TCPAddr))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, sent)
		_ = conn.CloseWrite()
		_, _ = io.Copy(io.Discard, conn) // until the server has handled the connection
		conn.Close()
	}
	s.Close()
	if got := log.String(); strings.Count(got, "handshake error") != 1 || strings.Contains(got, "EOF") {
		t.Errorf("want only the invalid handshake in the log, got:\n%s", got)
	}
}
