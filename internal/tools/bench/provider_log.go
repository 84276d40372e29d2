package bench

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// effectLog reads a simulator's log incrementally.
type effectLog struct {
	path   string
	offset int64
}

// effect holds the fields of a provider log entry that the benchmark uses.
type effect struct {
	Time       time.Time `json:"time"`
	Address    string    `json:"address"`
	TookEffect bool      `json:"took_effect"`
}

func (l *effectLog) seekToEnd() error {
	size, err := l.size()
	l.offset = size
	return err
}

func (l *effectLog) size() (int64, error) {
	info, err := os.Stat(l.path)
	if err != nil {
		return 0, fmt.Errorf("stat the provider log: %w", err)
	}
	return info.Size(), nil
}

// read calls use for each complete line that was added since the last call.
func (l *effectLog) read(use func(effect)) error {
	f, err := os.Open(l.path)
	if err != nil {
		return fmt.Errorf("open the provider log: %w", err)
	}
	defer f.Close()
	if _, err := f.Seek(l.offset, io.SeekStart); err != nil {
		return fmt.Errorf("read the provider log: %w", err)
	}
	for r := bufio.NewReaderSize(f, 1<<20); ; {
		line, err := r.ReadSlice('\n')
		if errors.Is(err, io.EOF) {
			return nil // a partial line is still being written
		}
		if err != nil {
			return fmt.Errorf("read the provider log: %w", err)
		}
		var e effect
		if err := json.Unmarshal(line, &e); err != nil {
			return fmt.Errorf("read the provider log at byte %d: %w", l.offset, err)
		}
		l.offset += int64(len(line))
		use(e)
	}
}

const (
	loggedEvery   = 10 * time.Millisecond
	loggedTimeout = 250 * time.Millisecond
)

// awaitLogged waits until the given number of lines follow the byte offset size, or the log stops growing. It then
// waits one more polling interval, so that the server can record the outcomes. Polling the log costs far less CPU
// than polling the server's metrics.
func (l *effectLog) awaitLogged(ctx context.Context, size int64, lines int) error {
	f, err := os.Open(l.path)
	if err != nil {
		return fmt.Errorf("open the provider log: %w", err)
	}
	defer f.Close()
	if _, err := f.Seek(size, io.SeekStart); err != nil {
		return fmt.Errorf("read the provider log: %w", err)
	}
	tick := time.NewTicker(loggedEvery)
	defer tick.Stop()
	buf := make([]byte, 1<<16)
	for last := time.Now(); lines > 0 && time.Since(last) < loggedTimeout; {
		n, err := f.Read(buf)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read the provider log: %w", err)
		}
		if n > 0 {
			last = time.Now()
			lines -= bytes.Count(buf[:n], []byte("\n"))
			continue
		}
		if err := awaitTick(ctx, tick); err != nil {
			return err
		}
	}
	return awaitTick(ctx, tick)
}

func awaitTick(ctx context.Context, tick *time.Ticker) error {
	select {
	case <-tick.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// recordProviderLog reads new provider log entries and records each in the probe of its notification.
func (b *Run) recordProviderLog() error {
	if b.log == nil {
		return nil
	}
	b.load.mu.Lock()
	defer b.load.mu.Unlock()
	return b.log.read(b.load.recordEffect)
}

func (l *loader) recordEffect(e effect) {
	n := l.probeIndex(e.Address)
	if n < 0 || !e.TookEffect {
		return
	}
	s := &l.probes[n]
	s.effects++
	if s.wire == 0 {
		s.wire = e.Time.UnixNano()
	}
}

// checkEffects compares the accepted notifications with the provider log.
func (b *Run) checkEffects(context.Context) error {
	if err := b.recordProviderLog(); err != nil {
		return err
	}
	b.report.Check = countEffects(b.load.probes)
	b.report.Check.Compared = b.log != nil
	return nil
}

func countEffects(probes []probe) Check {
	var c Check
	for _, s := range probes {
		if s.accepted {
			c.Accepted++
		}
		c.Effects += int(s.effects)
		switch {
		case s.effects > 1:
			c.Repeated++
		case s.effects == 0 && s.accepted:
			c.Lost++
		}
	}
	return c
}

// Broken describes the lost and duplicated notifications. It returns "" if there are none or the
// provider log was not checked.
func (c *Check) Broken() string {
	if !c.Compared || c.Lost == 0 && c.Repeated == 0 {
		return ""
	}
	return fmt.Sprintf("bench: of %d accepted notifications, the provider log shows %d lost and %d duplicated",
		c.Accepted, c.Lost, c.Repeated)
}
