// Package stage sets up what the demo and the lab play on: a folder with a server and
// simulated providers in it. Both are processes of their own, and the server can be
// killed and started again from what is on disk.
package stage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
)

// patience is how long anything that must happen may take. Every wait ends
// by its condition; this is for a machine that is busy with something else.
const patience = 90 * time.Second

// AnyPort is a port that nobody else has.
const AnyPort = "127.0.0.1:0"

// Stage is a folder and the two processes that live in it. The zero Stage has neither.
type Stage struct {
	Dir               string
	Simulator, Server *child.Process
}

// Open makes the folder, whose name begins with name, and starts the providers. Close
// is due afterwards, also when it fails.
func (s *Stage) Open(ctx context.Context, name string) (err error) {
	if s.Dir, err = os.MkdirTemp("", name); err != nil {
		return fmt.Errorf("create temporary directory: %w", err)
	}
	s.Simulator, err = child.Start(ctx, s.Dir, "log ", "simulate", "-dir", s.Dir, "-apns", AnyPort, "-fcm", AnyPort, "-smtp", AnyPort, "-http", AnyPort)
	if err != nil {
		return err
	}
	s.Simulator.URL = s.Simulator.Printed("webhook ")
	return nil
}

// Configure writes files and the configuration of "init -simulated", with the simulator's
// actual ports and with extraYAML appended.
func (s *Stage) Configure(listen, extraYAML string, files ...initial.File) error {
	content, err := initial.SimulatedConfiguration(s.Dir, initial.Addresses{
		APNs: strings.TrimPrefix(s.Simulator.Printed("apns "), "https://"),
		FCM:  strings.TrimPrefix(s.Simulator.Printed("fcm "), "https://"),
		SMTP: s.Simulator.Printed("email "),
		HTTP: strings.TrimPrefix(s.Simulator.URL, "http://"),
	})
	if err != nil {
		return err
	}
	content = bytes.ReplaceAll(content, []byte(initial.HTTPAddress), []byte(listen))
	if listen != initial.HTTPAddress || CanListen(initial.GRPCAddress) != nil {
		content = bytes.ReplaceAll(content, []byte(initial.GRPCAddress), []byte(AnyPort))
	}
	content = append(content, extraYAML...)
	for _, file := range append(files, initial.File{Name: config.FileName, Content: content, Secret: true}) {
		if err := file.Write(s.Dir); err != nil {
			return err
		}
	}
	return nil
}

// StartServer starts the server, for the first time or after it was killed.
func (s *Stage) StartServer(ctx context.Context) (err error) {
	if s.Server, err = child.Start(ctx, s.Dir, child.Listening, "serve", "-config", filepath.Join(s.Dir, config.FileName)); err != nil {
		return err
	}
	s.Server.URL = s.Server.Printed(child.Listening)
	return nil
}

// Close ends the processes, the one that sends first, and removes the folder.
func (s *Stage) Close() error {
	for _, c := range []*child.Process{s.Server, s.Simulator} {
		if c != nil {
			c.Stop()
		}
	}
	if s.Dir == "" {
		return nil
	}
	if err := os.RemoveAll(s.Dir); err != nil {
		return fmt.Errorf("remove temporary directory: %w", err)
	}
	return nil
}

// Log reads what the providers have seen.
func (s *Stage) Log() ([]simulate.Entry, error) {
	return simulate.ReadLog(filepath.Join(s.Dir, simulate.LogName))
}

// Until asks again and again whether something has come about.
func (s *Stage) Until(ctx context.Context, what string, so func() (bool, error)) error {
	late := time.NewTimer(patience)
	defer late.Stop()
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for {
		ok, err := so()
		if ok || err != nil {
			return err
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-late.C:
			return fmt.Errorf("timed out after %s waiting until %s", patience, what)
		case <-s.Simulator.Exited():
			return s.Simulator.Failed()
		}
	}
}

// CanListen says why nothing can listen on addr.
func CanListen(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		var call *os.SyscallError
		if errors.As(err, &call) {
			return call.Err
		}
		return err
	}
	return l.Close()
}
