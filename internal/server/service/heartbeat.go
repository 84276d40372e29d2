package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
)

const (
	heartbeatInterval = time.Minute
	// heartbeatRecheck is how soon a node checks again whether it may send a heartbeat, and retries a failed one.
	heartbeatRecheck = 10 * time.Second
	heartbeatTimeout = 20 * time.Second
)

// runHeartbeat requests heartbeat_url while /statusz would return 200, until ctx is done.
func (s *Service) runHeartbeat(ctx context.Context) {
	for failing := false; ctx.Err() == nil; {
		pause := heartbeatRecheck
		if address := s.settings.Load().HeartbeatURL; address != "" && len(status.Alarms(s.calls.AwaitProblems(ctx, nil))) == 0 {
			err := sendHeartbeat(ctx, address)
			switch {
			case err == nil && failing:
				s.log.Info("heartbeat sent again")
			case err != nil && !failing && ctx.Err() == nil:
				s.log.Warn("heartbeat failed: check heartbeat_url", "err", err)
			}
			if failing = err != nil; !failing {
				pause = heartbeatInterval
			}
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// sendHeartbeat returns errors without the URL, which is a secret.
func sendHeartbeat(ctx context.Context, address string) (err error) {
	defer func() {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	req.Close = true
	// A redirect can lead to a sign-in page, which would look like a success.
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("the service returned status %d", resp.StatusCode)
	}
	return nil
}
