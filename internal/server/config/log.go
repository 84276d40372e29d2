package config

import (
	"io"
	"log/slog"
)

var logLevels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

// Logger returns a logger with the configured level and format. Addresses redact themselves, and
// content and data are never logged.
func (c *Settings) Logger(w io.Writer) *slog.Logger {
	o := &slog.HandlerOptions{Level: logLevels[c.Log.Level]} // info for an invalid level, which checkLog reports
	if c.Log.Format == "text" {
		return slog.New(slog.NewTextHandler(w, o))
	}
	return slog.New(slog.NewJSONHandler(w, o))
}

func (c *checker) checkLog() {
	if _, ok := logLevels[c.Log.Level]; !ok {
		c.addError(at("log", "level"), "invalid log level %q; allowed: debug, info, warn, error", c.Log.Level)
	}
	if c.Log.Format != "json" && c.Log.Format != "text" {
		c.addError(at("log", "format"), "invalid log format %q; allowed: json, text", c.Log.Format)
	}
}
