package cli

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/server/service"
)

const (
	// logBufferBytes limits the buffered lines. Audit records may use as much again.
	logBufferBytes = 4 << 20
	// logWriteWait is how long a caller waits for its line to be written.
	logWriteWait = 10 * time.Millisecond
	// logStallAfter is how long a write may block before the log is reported as failing.
	logStallAfter = 10 * time.Second
	// logFlushWait is how long an exiting process waits for the buffered lines.
	logFlushWait = 2 * time.Second
)

// logBuffer keeps a slow or stalled log reader from blocking the process. While the reader keeps up, Write is
// synchronous, so a crash loses no line. Otherwise lines are buffered up to a limit, and then dropped and counted.
type logBuffer struct {
	out io.Writer
	// report is an unbuffered logger for out.
	report *slog.Logger

	mu    sync.Mutex
	lines [][]byte
	size  int
	// drained is closed when the goroutine that writes the lines exits. It is nil if none is running.
	drained chan struct{}
	// writeBegan is when the latest write began.
	writeBegan time.Time
	// dropped counts all dropped lines, and reported those that the log has mentioned.
	dropped, reported service.LogLines
}

// bufferOutput makes writes to stdout and stderr non-blocking, and returns the log. Both are often the same pipe.
func (p *process) bufferOutput(newLogger func(io.Writer) *slog.Logger) *slog.Logger {
	p.log = &logBuffer{out: p.stderr, report: newLogger(p.stderr)}
	p.stdout, p.stderr = &logBuffer{out: p.stdout, report: slog.New(slog.DiscardHandler)}, p.log
	return newLogger(p.log)
}

// isAuditRecord recognizes the records of stats.Action in both log formats.
func isAuditRecord(line []byte) bool {
	return bytes.Contains(line, []byte(`"msg":"audit"`)) || bytes.Contains(line, []byte(" msg=audit "))
}

func countLine(n *service.LogLines, line []byte) {
	if isAuditRecord(line) {
		n.Audit++
	} else {
		n.Other++
	}
}

// Write takes one line. It never fails.
func (b *logBuffer) Write(line []byte) (int, error) {
	if drained := b.enqueue(line); drained != nil {
		select {
		case <-drained:
		case <-time.After(logWriteWait):
		}
	}
	return len(line), nil
}

// enqueue buffers or drops a line. It returns the channel to wait for, or nil if the reader is already behind.
func (b *logBuffer) enqueue(line []byte) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.size >= 2*logBufferBytes || b.size >= logBufferBytes && !isAuditRecord(line) {
		countLine(&b.dropped, line)
		return nil
	}
	b.lines, b.size = append(b.lines, bytes.Clone(line)), b.size+len(line)
	if b.drained != nil {
		return nil
	}
	b.drained, b.writeBegan = make(chan struct{}), time.Now()
	go b.drain()
	return b.drained
}

// drain writes lines until none is left. It reports drops at most once a second, and after the last line.
func (b *logBuffer) drain() {
	var nextReport time.Time
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.lines) > 0 {
		line := b.lines[0]
		b.writeBegan = time.Now()
		b.mu.Unlock()
		_, err := b.out.Write(line)
		b.mu.Lock()
		b.lines[0] = nil
		b.lines, b.size = b.lines[1:], b.size-len(line)
		if err != nil {
			countLine(&b.dropped, line)
		} else if total, before := b.dropped, b.reported; total != before && (len(b.lines) == 0 || time.Now().After(nextReport)) {
			b.mu.Unlock()
			b.report.Error("log lines dropped", "audit", total.Audit-before.Audit, "other", total.Other-before.Other)
			b.mu.Lock()
			b.reported, nextReport = total, time.Now().Add(time.Second)
		}
	}
	close(b.drained)
	b.drained = nil
}

// Status implements service.LogBuffer.
func (b *logBuffer) Status() (dropped service.LogLines, failing bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped, b.dropped != b.reported || b.drained != nil && time.Since(b.writeBegan) >= logStallAfter
}

// flush waits briefly for the buffered lines. It fails if the log lacks audit records and does not say so.
func (b *logBuffer) flush() error {
	b.mu.Lock()
	drained := b.drained
	b.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(logFlushWait):
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	lost := b.dropped
	for _, line := range b.lines {
		countLine(&lost, line)
	}
	if n := lost.Audit - b.reported.Audit; n > 0 {
		return fmt.Errorf("audit records not written to the log: %d", n)
	}
	return nil
}
