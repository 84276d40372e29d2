package request

import (
	"encoding/json"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

func TestSecretInKey_Code(t *testing.T) {
	t.Parallel()
	p := &policy.Policy{Data: map[string]policy.Datum{"code": {Secret: true, Code: true}}}
	for _, c := range []struct {
		key     string
		code    any
		exposed bool
	}{
		{"739184", "739184", true},
		{"u_42/login/739184", "739184", true},
		{"login_73918426_u42", json.Number("73918426"), true},
		{"login_73918426_u42", int64(73918426), true},
		{"login:WDJB-MJHT", "WDJB-MJHT", true},
		{"login/1797391842000", "739184", false},
		{"5b0e7c1a-7391-4c2d-9a10-6f3e2b8d4c55", "7391", false},
		{"5b0e7c1a-1c2b-4c2d-9a10-6fe739184c55", "739184", false},
		{"login/<nil>", nil, false},
	} {
		name, _ := SecretInKey(p, &notifier.Request{Key: c.key, Data: map[string]any{"code": c.code}})
		if exposed := name == "code"; exposed != c.exposed {
			t.Errorf("the code %v in the key %q: got exposed = %t, want %t", c.code, c.key, exposed, c.exposed)
		}
	}
}

func TestSecretInKey_TokenOfALink(t *testing.T) {
	t.Parallel()
	const token = "k3J9x0aPq7Lm2Zr8"
	p := &policy.Policy{Data: map[string]policy.Datum{"link": {Secret: true}}}
	for link, want := range map[string]string{
		token + "/confirm":                        "link",
		"https://shop.example/reset/" + token:     "link",
		"https://shop.example/?t=" + token + "&":  "link",
		"https://shop.example/#" + token:          "link",
		"https://shop.example/" + token + "other": "",
		"": "",
	} {
		if got, _ := SecretInKey(p, &notifier.Request{Key: "reset-" + token, Data: map[string]any{"link": link}}); got != want {
			t.Errorf("%q: got %q, want %q", link, got, want)
		}
	}
}

func TestSecretInKey_Label(t *testing.T) {
	t.Parallel()
	const token, other = "k3J9x0aPq7Lm2Zr8", "Zr8W5n1bT6yC4vH0"
	p := &policy.Policy{Data: map[string]policy.Datum{"link": {Secret: true}, "code": {Secret: true, Code: true}, "name": {}}}
	data := map[string]any{"link": "https://shop.example/" + token + "?v=" + other, "code": json.Number("481516"), "name": "public-name-12345"}
	for key, want := range map[string]string{
		"reset/u_42":                       "",
		"reset/public-name-12345":          "",
		"reset/" + token:                   "reset/[secret]",
		token + "/u_42/" + token:           "[secret]/u_42/[secret]",
		"reset/" + token + "/481516/done":  "reset/[secret]/[secret]/done",
		"overlapping/" + token + other[3:]: "overlapping/[secret]",
		"whole/" + data["link"].(string):   "whole/[secret]",
	} {
		if _, got := SecretInKey(p, &notifier.Request{Key: key, Data: data}); got != want {
			t.Errorf("%q: got the label %q, want %q", key, got, want)
		}
	}
}
