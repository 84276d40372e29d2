package client

import (
	"errors"
	"net/http"
	"time"

	"github.com/notifier/notifier"
)

// ChildKey derives the idempotency key for one of several messages that an event causes,
// such as ChildKey(event.ID, "buyer"). The arguments may have any length and content.
// The result is a SHA-256 hash that is stable across releases.
//
// An empty parent returns an empty key, which Send rejects. Otherwise all events with a
// missing ID would share one key.
func ChildKey(parent string, parts ...string) string {
	if parent == "" {
		return ""
	}
	return notifier.Child(append([]string{parent}, parts...)...)
}

// SlotKey returns the idempotency key for one run of a scheduled job, such as
// "digest/2026-12-01T00:00:00". All times in the same period return the same key, so a
// job that runs twice sends once. Pass the scheduled time as t if you have it.
//
// Periods follow the wall clock in t's location, which must be the same for every run.
// Days start at midnight and weeks on Monday. Use UTC for periods shorter than a day,
// because daylight saving time repeats an hour.
//
// An empty job, a zero time or a period under one second returns an empty key, which
// Send rejects.
func SlotKey(job string, t time.Time, period time.Duration) string {
	if job == "" || t.IsZero() || period < time.Second {
		return ""
	}
	_, offset := t.Zone()
	wall := t.UTC().Add(time.Duration(offset) * time.Second)
	return job + "/" + wall.Truncate(period).Format("2006-01-02T15:04:05")
}

// checkKey returns the error that the server would return for an invalid key.
func checkKey(key string) error {
	if key == "" {
		return &Error{Status: http.StatusBadRequest, Code: notifier.CodeKeyRequired, Field: "key",
			Detail: "an idempotency key is required, such as order-42/shipped"}
	}
	if e, ok := errors.AsType[*notifier.Error](notifier.CheckKey(key)); ok {
		return &Error{Status: http.StatusBadRequest, Code: e.Code, Field: e.Field, Detail: e.Message}
	}
	return nil
}
