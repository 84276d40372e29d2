// Package stage runs a server and simulated providers as child processes in a temporary directory,
// for the demo and the lab. The server can be killed and restarted on the same ledger.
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
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
)

// waitTimeout limits every wait. It is generous because the machine may be busy.
const waitTimeout = 90 * time.Second

// AnyPort is a listen address that selects a free port.
const AnyPort = "127.0.0.1:0"

// ServerCommand is the unlisted command that runs a stage's server. Its arguments are the configuration file and, if
// there is a lab, the lab's URL.
const ServerCommand = "demo-server"

// Stage is a temporary directory with a server and a simulator. The zero value is ready for Open.
type Stage struct {
	Dir               string
	Simulator, Server *child.Process
	// API is a client of the running server.
	API *client.Client
	// LabURL, if set before StartServer, is the target of the dashboard's link to the lab.
	LabURL string
	// APNsProbe, if set before Configure, is the APNs account's breaker.probe.
	APNsProbe time.Duration

	backup *simulate.Server // nil without OpenBackup
}

// Open creates a temporary directory with the given name prefix and starts the simulator. The
// caller must call Close, even after an error.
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

// Configure writes the given files and the configuration that "notifier init -simulated" creates, with the simulator's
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
	if s.backup != nil {
		content = s.addBackup(content)
	}
	if s.APNsProbe > 0 {
		const account = "  apns:\n    shop:\n"
		content = bytes.Replace(content, []byte(account), fmt.Appendf(nil, account+"      breaker: {probe: %s}\n", s.APNsProbe), 1)
	}
	content = append(content, extraYAML...)
	for _, file := range append(files, initial.File{Name: config.FileName, Content: content, Secret: true}) {
		if err := file.Write(s.Dir); err != nil {
			return err
		}
	}
	return nil
}

// StartServer starts or restarts the server.
func (s *Stage) StartServer(ctx context.Context) (err error) {
	command := child.Command{Name: "serve", Dir: s.Dir, Ready: child.Listening, Args: []string{ServerCommand, filepath.Join(s.Dir, config.FileName)}}
	if s.LabURL != "" {
		command.Args = append(command.Args, s.LabURL)
	}
	if s.Server, err = command.Start(ctx); err != nil {
		return err
	}
	s.Server.URL = s.Server.Printed(child.Listening)
	s.API, err = NewClient(s.Server.URL)
	return err
}

// Close stops the server and then the simulator, and removes the directory.
func (s *Stage) Close() error {
	for _, c := range []*child.Process{s.Server, s.Simulator} {
		if c != nil {
			c.Stop()
		}
	}
	if s.backup != nil {
		_ = s.backup.Close() // its log is about to be removed
	}
	if s.Dir == "" {
		return nil
	}
	if err := os.RemoveAll(s.Dir); err != nil {
		return fmt.Errorf("remove temporary directory: %w", err)
	}
	return nil
}

// Log returns the requests that the simulator received, followed by those of any backup provider.
func (s *Stage) Log() ([]simulate.Entry, error) {
	entries, err := simulate.ReadLog(filepath.Join(s.Dir, simulate.LogName))
	if err != nil || s.backup == nil {
		return entries, err
	}
	more, err := s.backupLog()
	return append(entries, more...), err
}

// Until polls condition until it is true or fails. description completes the phrase "waiting until"
// in a timeout error.
func (s *Stage) Until(ctx context.Context, description string, condition func() (bool, error)) error {
	timeout := time.NewTimer(waitTimeout)
	defer timeout.Stop()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		ok, err := condition()
		if ok || err != nil {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout.C:
			return fmt.Errorf("timed out after %s waiting until %s", waitTimeout, description)
		case <-s.Simulator.Exited():
			return s.Simulator.Failed()
		}
	}
}

// CanListen returns the reason why addr cannot be listened on, or nil.
func CanListen(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		if call, ok := errors.AsType[*os.SyscallError](err); ok {
			return call.Err
		}
		return err
	}
	return l.Close()
}
