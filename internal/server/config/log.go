package config

import (
	"fmt"
	"io"
	"log/slog"
)

// Logger returns a logger with the configured level and format. Addresses redact themselves, and
// content and data are never logged.
func (c *Settings) Logger(w io.Writer) *slog.Logger {
	level, err := c.logLevel()
	if err != nil {
		level = slog.LevelInfo // checkLog has reported the error
	}
	o := &slog.HandlerOptions{Level: level}
	if c.Log.Format == "text" {
		return slog.New(slog.NewTextHandler(w, o))
	}
	return slog.New(slog.NewJSONHandler(w, o))
}

func (c *checker) checkLog() {
	if _, err := c.logLevel(); err != nil {
		c.addError(at("log", "level"), "invalid log level %q; allowed: debug, info, warn, error", c.Log.Level)
	}
	if c.Log.Format != "json" && c.Log.Format != "text" {
		c.addError(at("log", "format"), "invalid log format %q; allowed: json, text", c.Log.Format)
	}
}

func (c *Settings) logLevel() (slog.Level, error) {
	switch c.Log.Level {
	case "debug":
		return slog.LevelDebug, nil
	case "info":
		return slog.LevelInfo, nil
	case "warn":
		return slog.LevelWarn, nil
	case "error":
		return slog.LevelError, nil
	default:
		return 0, fmt.Errorf("unknown log level %q", c.Log.Level)
	}
}
