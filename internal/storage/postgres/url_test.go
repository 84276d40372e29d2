package postgres

import (
	"testing"
	"time"
)

func TestURL_ConnectTimeout(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]time.Duration{
		"":                    connectTimeout,
		"?connect_timeout=0":  connectTimeout,
		"?connect_timeout=1":  time.Second,
		"?connect_timeout=30": 30 * time.Second,
	} {
		cfg, err := parseURL("postgres://db/notifier" + query)
		if err != nil {
			t.Fatal(err)
		}
		configureDial(cfg.ConnConfig)
		if got := cfg.ConnConfig.ConnectTimeout; got != want {
			t.Errorf("%q: got %v, want %v", query, got, want)
		}
	}
}

func TestCheckURL(t *testing.T) {
	t.Parallel()
	for mode, valid := range map[string]bool{"require": true, "no-verify": true, "on": false} {
		if err := CheckURL("postgres://db/notifier?sslmode=" + mode); (err == nil) != valid {
			t.Errorf("sslmode=%s: got %v, want it valid: %t", mode, err, valid)
		}
	}
}
