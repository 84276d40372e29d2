package email

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/channels"
)

func TestKeyWindow_Scope(t *testing.T) {
	t.Parallel()
	scope := func(change func(*Config)) string {
		cfg := Config{SMTP: "smtp://u:p@127.0.0.1:2525", From: "a@example.com", KeyHeader: "X-Key", KeyWindow: time.Hour}
		change(&cfg)
		s, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		_, scope := s.KeyWindow()
		return scope
	}
	for name, change := range map[string]func(*Config){
		"password":   func(c *Config) { c.SMTP = "smtp://u:q@127.0.0.1:2525" },
		"user":       func(c *Config) { c.SMTP = "smtp://v:p@127.0.0.1:2525" },
		"endpoint":   func(c *Config) { c.Endpoint = "smtp://127.0.0.1:2526" },
		"from":       func(c *Config) { c.From = "b@example.com" },
		"key_header": func(c *Config) { c.KeyHeader = "X-Key: a-{key}" },
		"id_header":  func(c *Config) { c.IDHeader = "X-Id" },
	} {
		if same := scope(change) == scope(func(*Config) {}); same != (name == "password") {
			t.Errorf("after changing %s: got same scope %v", name, same)
		}
	}
}

func TestKeyHeader_RenewedKey(t *testing.T) {
	t.Parallel()
	s, d := &Sender{from: shop.from, key: customHeader{"X-Key", keyPlaceholder}}, testDelivery
	d.Terms.KeyRevision = 1
	m, err := s.buildMessage(&content{Subject: "s", Text: "t"}, &channels.Call{Delivery: &d})
	if err != nil {
		t.Fatal(err)
	}
	if text := string(m.bytes); !strings.Contains(text, "X-Key: "+d.IdempotencyKey()) || !strings.Contains(text, "<"+d.EffectKey+"@") {
		t.Errorf("want the new key and the original Message-ID in\n%s", text)
	}
}
