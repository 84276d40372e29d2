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

// effectLog reads on in a simulator's log.
type effectLog struct {
	path   string
	offset int64
}

// effect is what is read of one line.
type effect struct {
	Time       time.Time `json:"time"`
	Address    string    `json:"address"`
	TookEffect bool      `json:"took_effect"`
}

// skip goes to the log's end.
func (l *effectLog) skip() error {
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

// read hands every whole line since the last time to use.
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
			return nil // a line without its end is being written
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
	loggedEvery    = 10 * time.Millisecond
	loggedPatience = 250 * time.Millisecond
)

// awaitLogged waits until the log has grown by so many lines since it had a size, and a
// moment longer, in which outcomes are written down. It gives up when there is nothing
// new for a while. Unlike the server's metrics it can be looked at often for next to no
// processor time.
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
	for last := time.Now(); lines > 0 && time.Since(last) < loggedPatience; {
		n, err := f.Read(buf)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read the provider log: %w", err)
		}
		if n > 0 {
			last = time.Now()
			lines -= bytes.Count(buf[:n], []byte("\n"))
			continue
		}
		if err := until(ctx, tick); err != nil {
			return err
		}
	}
	return until(ctx, tick)
}

func until(ctx context.Context, tick *time.Ticker) error {
	select {
	case <-tick.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readLog books the effects that the provider has logged since the last time.
func (b *Run) readLog() error {
	if b.log == nil {
		return nil
	}
	b.load.mu.Lock()
	defer b.load.mu.Unlock()
	return b.log.read(b.load.book)
}

// book takes in one effect.
func (l *loader) book(e effect) {
	n := l.number(e.Address)
	if n < 0 || !e.TookEffect {
		return
	}
	s := &l.shots[n]
	s.effects++
	if s.wire == 0 {
		s.wire = e.Time.UnixNano()
	}
}

// check holds what was sent against what took effect.
func (b *Run) check(context.Context) error {
	if err := b.readLog(); err != nil {
		return err
	}
	b.report.Check = tally(b.load.shots)
	b.report.Check.Compared = b.log != nil
	return nil
}

func tally(shots []shot) Check {
	var c Check
	for _, s := range shots {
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

// Broken says how many notifications did not have exactly one effect; empty: each
// had, or there was no log to look at.
func (c *Check) Broken() string {
	if !c.Compared || c.Lost == 0 && c.Repeated == 0 {
		return ""
	}
	return fmt.Sprintf("bench: of %d accepted notifications, the provider log shows %d lost and %d duplicated",
		c.Accepted, c.Lost, c.Repeated)
}
