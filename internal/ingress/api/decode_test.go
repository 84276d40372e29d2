package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"text/template"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// The documented limits, repeated here so that changing one fails the tests.
const (
	maxType      = 128
	maxRecipient = 255
	maxDepth     = 32
	maxItems     = 1000
	maxName      = 256
	maxNumber    = 64
)

// withNestedData returns a request whose data is nested depth levels deep.
func withNestedData(depth int) string {
	return `{"type":"t","recipient":"r","data":` + strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth) + "}"
}

func withListData(n int) string {
	return `{"type":"t","recipient":"r","data":{"l":[` + strings.TrimSuffix(strings.Repeat("1,", n), ",") + `]}}`
}

func withData(value string) string { return `{"type":"t","recipient":"r","data":{"x":` + value + `}}` }

func TestPost_HostileJSON(t *testing.T) {
	t.Parallel()
	const ok, invalid, unknown = notifier.Code(""), notifier.CodeInvalid, notifier.CodeUnknownField
	for _, tc := range []struct {
		name, body string
		code       notifier.Code
		field      string
	}{
		{"not JSON", `hello`, invalid, "body"},
		{"null", `null`, invalid, "body"},
		{"array", `[]`, invalid, "body"},
		{"string", `"x"`, invalid, "body"},
		{"empty object", `{}`, invalid, "type"},
		{"cut off", `{"type":"t","recipient":"r"`, invalid, "body"},
		{"cut off in a string", `{"type":"t`, invalid, "body"},
		{"second value", `{"type":"t","recipient":"r"} {}`, invalid, "body"},
		{"rubbish after it", `{"type":"t","recipient":"r"}x`, invalid, "body"},
		{"white space after it", "{\"type\":\"t\",\"recipient\":\"r\"}\r\n\t ", ok, ""},
		{"byte order mark", "\ufeff" + `{"type":"t","recipient":"r"}`, ok, ""},
		{"byte order mark within", `{"type":` + "\ufeff" + `"t","recipient":"r"}`, invalid, "type"},
		{"comment", `{"type":"t",/**/"recipient":"r"}`, invalid, "type"},
		{"trailing comma", `{"type":"t","recipient":"r",}`, invalid, "recipient"},
		{"single quotes", `{'type':"t"}`, invalid, "body"},

		{"duplicate name", `{"type":"t","recipient":"r","type":"u"}`, invalid, "recipient"},
		{"duplicate name by escape", `{"type":"t","recipient":"r","t\u0079pe":"u"}`, invalid, "recipient"},
		{"duplicate name after half an emoji", withData(`{"a":"\ud83d","a":2}`), invalid, "data.x.a"},
		{"duplicate name in data", withData(`{"a":1,"a":2}`), invalid, "data.x.a"},
		{"name in other letters", `{"Type":"t","recipient":"r"}`, unknown, "Type"},

		{"invalid UTF-8", withData("\"\xff\""), invalid, "data.x"},
		{"overlong UTF-8", withData("\"\xc0\xaf\""), invalid, "data.x"},
		{"raw surrogate", withData("\"\xed\xa0\x80\""), invalid, "data.x"},
		{"lone high surrogate", withData(`"\ud800"`), ok, ""},
		{"lone low surrogate", withData(`"\udc00"`), ok, ""},
		{"surrogates the wrong way round", withData(`"\udc00\ud800"`), ok, ""},
		{"lone surrogate beside Latin-1", withData(`"\ud83d Zo` + "\xeb" + `"`), invalid, "data.x"},
		{"lone surrogate in an address", `{"type":"t","recipient":"r","data":{},"to":{"email":"a\ud83d@example.com"}}`, invalid, "to.email"},
		{"lone surrogate in a name", `{"type":"t","recipient":"r","data":{"a\ud83d":1}}`, invalid, "data"},
		{"lone surrogate in the recipient", `{"type":"t","recipient": "r\ud83d"}`, invalid, "recipient"},
		{"lone surrogate in the entity", `{"type":"t","recipient":"r","entity":"\ud83d","version":1}`, invalid, "entity"},
		{"escapes in the recipient", `{"type":"t","recipient" : "\ud83d\ude00\ufffd\\ud83d"}`, ok, ""},
		{"surrogate pair", withData(`"\ud83d\ude00"`), ok, ""},
		{"NUL", withData(`"a\u0000b"`), invalid, "data.x"},
		{"NUL in a name", `{"type":"t","recipient":"r","data":{"a\u0000":1}}`, invalid, "data.a\x00"},
		{"raw NUL", withData("\"\x00\""), invalid, "data.x"},
		{"raw line feed", withData("\"\n\""), invalid, "data.x"},
		{"bad escape", withData(`"\x41"`), invalid, "data.x"},
		{"line feed", withData(`"a\nb"`), ok, ""},

		{"deepest", withNestedData(maxDepth - 1), ok, ""},
		{"too deep", withNestedData(maxDepth), invalid, "data" + strings.Repeat(".a", maxDepth-1)},
		{"much too deep", withNestedData(30000), invalid, "data" + strings.Repeat(".a", maxDepth-1)},
		{"arrays too deep", withData(strings.Repeat("[", 60000)), invalid, "data.x" + strings.Repeat("[0]", maxDepth-2)},
		{"longest array", withListData(maxItems), ok, ""},
		{"array too long", withListData(maxItems + 1), invalid, "data.l[1000]"},
		{"string that fills the request", withData(`"` + strings.Repeat("s", 255<<10) + `"`), ok, ""},
		{"name too long", `{"type":"t","recipient":"r","data":{"` + strings.Repeat("n", maxName+1) + `":1}}`, invalid, "data." + strings.Repeat("n", maxName-5) + "…"},

		{"number out of range", withData("1e400"), invalid, "data.x"},
		{"number too small", withData("1e-999999999"), invalid, "data.x"},
		{"number too long", withData(strings.Repeat("9", maxNumber+1)), invalid, "data.x"},
		{"NaN", withData("NaN"), invalid, "data.x"},
		{"leading zero", withData("01"), invalid, "data.x"},
		{"plus", withData("+1"), invalid, "data.x"},
		{"hex", withData("0x10"), invalid, "data.x"},
		{"small zero", withData("0e-999999999"), ok, ""},

		{"data is an array", `{"type":"t","recipient":"r","data":[1]}`, invalid, "data"},
		{"data is null", `{"type":"t","recipient":"r","data":null}`, ok, ""},
		{"unknown field", `{"type":"t","recipient":"r","priority":"high"}`, unknown, "priority"},
		{"unknown field, null", `{"type":"t","recipient":"r","prority":null}`, unknown, "prority"},
		{"entity and version", `{"type":"t","recipient":"r","entity":"order-42","version":3}`, ok, ""},
		{"numeric entity, quoted version", `{"type":"t","recipient":"r","entity":42,"version":"9223372036854775807"}`, ok, ""},
		{"entity alone", `{"type":"t","recipient":"r","entity":"order-42"}`, invalid, "version"},
		{"version alone", `{"type":"t","recipient":"r","version":3}`, invalid, "entity"},
		{"version 0", `{"type":"t","recipient":"r","entity":"e","version":0}`, invalid, "version"},
		{"fractional version", `{"type":"t","recipient":"r","entity":"e","version":1.5}`, invalid, "version"},
		{"version too large", `{"type":"t","recipient":"r","entity":"e","version":"92233720368547758070"}`, invalid, "version"},
		{"version list", `{"type":"t","recipient":"r","entity":"e","version":[1]}`, invalid, "version"},
		{"time zone", `{"type":"t","recipient":"r","time_zone":"Europe/Paris"}`, ok, ""},
		{"control character in the time zone", `{"type":"t","recipient":"r","time_zone":"Paris\n"}`, invalid, "time_zone"},
		{"entity null", `{"type":"t","recipient":"r","entity":null}`, ok, ""},

		{"type missing", `{"recipient":"r"}`, invalid, "type"},
		{"type empty", `{"type":"","recipient":"r"}`, invalid, "type"},
		{"type is a number", `{"type":1,"recipient":"r"}`, invalid, "type"},
		{"type too long", `{"type":"` + strings.Repeat("t", maxType+1) + `","recipient":"r"}`, invalid, "type"},
		{"recipient missing", `{"type":"t"}`, invalid, "recipient"},
		{"recipient null", `{"type":"t","recipient":null}`, invalid, "recipient"},
		{"recipient with a line feed", `{"type":"t","recipient":"a\nb"}`, invalid, "recipient"},
		{"recipient too long", `{"type":"t","recipient":"` + strings.Repeat("r", maxRecipient+1) + `"}`, invalid, "recipient"},
		{"locale climbs", `{"type":"t","recipient":"r","locale":"../../etc"}`, invalid, "locale"},
		{"locale with underscore", `{"type":"t","recipient":"r","locale":"fr_CA"}`, ok, ""},
		{"locale of a Java program", `{"type":"t","recipient":"r","locale":"zh_TW_#Hant"}`, ok, ""},
		{"recipient is a number", `{"type":"t","recipient":42}`, ok, ""},
		{"recipient is no whole number", `{"type":"t","recipient":4.2}`, invalid, "recipient"},
		{"recipient is true", `{"type":"t","recipient":true}`, invalid, "recipient"},
		{"key is a number", `{"type":"t","recipient":"r","key":1}`, invalid, "key"},
		{"key not ASCII", `{"type":"t","recipient":"r","key":"é"}`, invalid, "key"},
		{"send_at without a zone", `{"type":"t","recipient":"r","send_at":"2026-12-01T09:00:00"}`, invalid, "send_at"},
		{"send_at with a short offset", `{"type":"t","recipient":"r","send_at":"2026-12-01T10:00:00+0100"}`, ok, ""},
		{"send_at with a blank", `{"type":"t","recipient":"r","send_at":"2026-12-01 10:00:00+01"}`, ok, ""},
		{"send_at a number", `{"type":"t","recipient":"r","send_at":1800000000}`, invalid, "send_at"},
		{"send_at empty", `{"type":"t","recipient":"r","send_at":""}`, invalid, "send_at"},
		{"expires_at in the year 9999", `{"type":"t","recipient":"r","expires_at":"9999-12-31T23:59:59Z"}`, invalid, "expires_at"},

		{"to is an array", `{"type":"t","recipient":"r","to":[]}`, invalid, "to"},
		{"to a string", `{"type":"t","recipient":"r","to":{"webpush":"https://push.example.com/1"}}`, invalid, "to.webpush"},
		{"to an object", `{"type":"t","recipient":"r","to":{"email":{"address":"ann@example.com"}}}`, invalid, "to.email"},
		{"address is a string", `{"type":"t","recipient":"r","to":{"webpush":["https://push.example.com/1"]}}`, invalid, "to.webpush[0]"},
		{"address is true", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},true]}}`, invalid, "to.apns[1]"},
		{"token missing", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},{"account":"x"}]}}`, invalid, "to.apns[1].token"},
		{"address missing", `{"type":"t","recipient":"r","to":{"email":[{"name":"Ann"}]}}`, invalid, "to.email[0].address"},
		{"url missing", `{"type":"t","recipient":"r","to":{"webhook":[{}]}}`, invalid, "to.webhook[0].url"},
		{"field of another channel", `{"type":"t","recipient":"r","to":{"email":[{"address":"a@b","token":"a"}]}}`, unknown, "to.email[0].token"},
		{"registered_at wrong", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a","registered_at":"yesterday"}]}}`, invalid, "to.apns[0].registered_at"},
		{"same token in other letters, registered later", `{"type":"t","recipient":"r","to":{"apns":[{"token":"` + strings.Repeat("A", 64) +
			`","registered_at":"2026-01-02T03:04:05Z"},{"token":"` + strings.Repeat("a", 64) + `","registered_at":"2026-02-02T03:04:05Z"}]}}`, ok, ""},
		{"same token, other account", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},{"token":"a","account":"x"}]}}`, ok, ""},
		{"address is null", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},null]}}`, ok, ""},
		{"token null", `{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},{"token":null}]}}`, ok, ""},
		{"number empty", `{"type":"t","recipient":"r","to":{"sms":[{"number":""}],"email":[{"address":"a@b"}]}}`, ok, ""},
		{"header injection", `{"type":"t","recipient":"r","to":{"email":[{"address":"a@b\r\nBcc: c@d"}]}}`, invalid, "to.email[0].address"},
		{"name injection", `{"type":"t","recipient":"r","to":{"email":[{"address":"a@b","name":"A\r\nBcc: c@d"}]}}`, invalid, "to.email[0].name"},
		{"same mailbox in other letters", `{"type":"t","recipient":"r","to":{"email":[{"address":"Ann@a.b"},{"address":"ann@a.b"}]}}`, ok, ""},
		{"same mailbox, other name", `{"type":"t","recipient":"r","to":{"email":[{"address":"Ann@a.b"},{"address":"ann@a.b","name":"Ann"}]}}`, ok, ""},
		{"100 addresses", `{"type":"t","recipient":"r","to":{"webhook":[` + strings.Repeat(`{"url":"u"},`, 49) + `{"url":"u"}],"sms":[` + strings.Repeat(`{"number":"u"},`, 49) + `{"number":"u"}]}}`, ok, ""},
		{"101 addresses", `{"type":"t","recipient":"r","to":{"webhook":[` + strings.Repeat(`{"url":"u"},`, 49) + `{"url":"u"}],"sms":[` + strings.Repeat(`{"number":"u"},`, 50) + `{"number":"u"}]}}`, invalid, "to"},
		{"same url, other secret", `{"type":"t","recipient":"r","to":{"webhook":[{"url":"u"},{"url":"u","secret":"s"}]}}`, ok, ""},
		{"same url twice", `{"type":"t","recipient":"r","to":{"webhook":[{"url":"u"},{"url":"u"}]}}`, ok, ""},
		{"fcm", `{"type":"t","recipient":"r","to":{"fcm":[{"token":"a","registered_at":"2026-01-02T03:04:05Z","account":"shop"}]}}`, ok, ""},
		{"fcm without a token", `{"type":"t","recipient":"r","to":{"fcm":[{"account":"shop"}]}}`, invalid, "to.fcm[0].token"},
		{"webpush", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","keys":{"p256dh":"k","auth":"s"},"expirationTime":null,"account":"x"}]}}`, ok, ""},
		{"webpush expires", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","expirationTime":1796308800000}]}}`, ok, ""},
		{"webpush expires in words", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","expirationTime":"soon"}]}}`, invalid, "to.webpush[0].expirationTime"},
		{"endpoint missing", `{"type":"t","recipient":"r","to":{"webpush":[{"keys":{"p256dh":"k","auth":"s"}}]}}`, invalid, "to.webpush[0].endpoint"},
		{"keys not an object", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","keys":"k"}]}}`, invalid, "to.webpush[0].keys"},
		{"key of another name", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","keys":{"p256":"k"}}]}}`, unknown, "to.webpush[0].keys.p256"},
		{"key is a number", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a","keys":{"auth":1}}]}}`, invalid, "to.webpush[0].keys.auth"},
		{"same endpoint, other keys", `{"type":"t","recipient":"r","to":{"webpush":[{"endpoint":"https://a"},{"endpoint":"https://a","keys":{"p256dh":"k","auth":"s"}}]}}`, ok, ""},
		{"sms without a number", `{"type":"t","recipient":"r","to":{"sms":[{"account":"main"}]}}`, invalid, "to.sms[0].number"},
		{"sms, field of another channel", `{"type":"t","recipient":"r","to":{"sms":[{"number":"+1","token":"x"}]}}`, unknown, "to.sms[0].token"},
		{"pigeon", `{"type":"t","recipient":"r","to":{"pigeon":[]}}`, unknown, "to.pigeon"},
		{"name with a dot", `{"type":"t","recipient":"r","to":{"a.b/c~d":[]}}`, unknown, "to.a.b/c~d"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := newTestAPI()
			w := s.doRequest("POST", "/v1/notifications", tc.body, keyHeader, "k")
			if tc.code == ok {
				wantNotification(t, w, http.StatusAccepted)
				return
			}
			wantProblem(t, w, http.StatusBadRequest, tc.code, tc.field)
			if len(s.byKey) != 0 {
				t.Error("a rejected request was stored")
			}
		})
	}
}

// Templates print numbers as the caller wrote them, and can compare integers.
func TestNumbers_PrintAsWritten(t *testing.T) {
	t.Parallel()
	for _, written := range []string{"0", "1", "-1", "10.50", "1e3", "1E+3", "-0", "0.1", "9223372036854775807",
		"9223372036854775808", "-9223372036854775809", "0.1000000000000000055511151231257827", "3.14159265358979323846"} {
		p, err := parseRequest([]byte(withData(written)))
		if err != nil {
			t.Fatalf("%s: %v", written, err)
		}
		var out bytes.Buffer
		if err := template.Must(template.New("").Parse("{{.x}}")).Execute(&out, p.req.Data); err != nil || out.String() != written {
			t.Errorf("%s is printed as %q, %v", written, &out, err)
		}
		if b, err := json.Marshal(p.req.Data["x"]); err != nil || string(b) != written {
			t.Errorf("%s is written as %q, %v", written, b, err)
		}
	}
	p, err := parseRequest([]byte(withData("1")))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := template.Must(template.New("").Parse(`{{if eq .x 1}}one{{end}}`)).Execute(&out, p.req.Data); err != nil || out.String() != "one" {
		t.Errorf("got %q, %v, want one", &out, err)
	}
}

// No input causes a panic or a server error, and accepted requests satisfy the limits.
func FuzzPostNotification(f *testing.F) {
	for _, body := range []string{shipped, `{}`, `null`, `{"type":"t","recipient":"r","key":"k"}`, `{"type":"t","recipient":"r","type":"t"}`,
		withData(`"\ud800"`), withData(`1e400`), withData(`"\u0000"`), withNestedData(40), withListData(3), `{"type":"t","recipient":"r","entity":1}`,
		`{"type":"t","recipient":"r","to":{"apns":[{"token":"a"},true]}}`, `{"type":"t","recipient":"r","to":{"sms":[]}}`,
		`{"type":"t","recipient":"r","send_at":"2026-12-01T09:00:00Z"}`, "\xff", `[[[[`, `{"a`} {
		f.Add([]byte(body), "k", "")
	}
	f.Add([]byte(shipped), `"k`, "wait=0")
	f.Add([]byte(shipped), `"k"`, `respond-async, wait="0";x`)
	f.Fuzz(func(t *testing.T, body []byte, key, prefer string) {
		s := newTestAPI()
		close(s.settled)
		w := s.doRequest("POST", "/v1/notifications", string(body), keyHeader, key, "Prefer", prefer)
		if w.Code >= http.StatusInternalServerError || !json.Valid(w.Body.Bytes()) {
			t.Fatalf("got %d: %s\n%s", w.Code, w.Body, s.log)
		}
		if w.Code != http.StatusAccepted {
			return
		}
		if err := notifier.CheckKey(s.last.Key); err != nil || s.last.Type == "" || s.last.Recipient == "" {
			t.Fatalf("accepted %+v: %v", s.last, err)
		}
		if _, err := json.Marshal(s.last.Data); err != nil {
			t.Fatalf("accepted data that cannot be written: %v", err)
		}
		for ch, to := range s.last.To {
			for _, a := range to {
				if strings.ContainsAny(a.Value+a.Name, "\r\n\x00") {
					t.Fatalf("accepted an address on %s: %q", ch, a.Value)
				}
			}
		}
	})
}

// The details of an internal error are never shown to the API client.
func TestAsError_HidesForeignErrors(t *testing.T) {
	t.Parallel()
	for _, err := range []error{errors.New("disk /var/lib is full"), nil,
		&notifier.Error{Code: notifier.CodeInternal, Message: "disk /var/lib is full", Field: "path", Details: map[string]any{"path": "/var/lib"}}} {
		if e := calls.PublicError(err); e.Code != notifier.CodeInternal || strings.Contains(e.Message, "disk") || e.Field != "" || e.Details != nil {
			t.Errorf("%v is shown as %+v", err, e)
		}
	}
}

func TestBatch_HalfAnEmoji(t *testing.T) {
	t.Parallel()
	const item = `{"key":"k","type":"t","recipient":"r%s","data":{"x":"a%s"}}`
	batch := batchOf(fmt.Sprintf(item, "", `\ud83d`), fmt.Sprintf(item, "", "\ufffd"), fmt.Sprintf(item, `\ud83d`, ""))
	wantResults(t, newTestAPI().postChunked(batch), "202", "200", "400 invalid recipient")
}

func TestFanout_HalfAnEmoji(t *testing.T) {
	t.Parallel()
	shared, recipients, err := splitFanout([]byte(`{"data":{"x":"\ud83d"},"recipients":[{"data":{"x":"\ud83d"}},{"dedupe_id":"\ud83d"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{shared, recipients[0]} {
		if got, err := parseFanoutPart("part", text, recipientFields[:]); err != nil || got.req.Data["x"] != "\ufffd" {
			t.Errorf("%s: got %q and %v, want U+FFFD", text, got.req.Data, err)
		}
	}
	if _, err := parseFanoutPart("part", recipients[1], recipientFields[:]); err == nil {
		t.Errorf("%s: got no error", recipients[1])
	}
}

// Detecting duplicate names stores every name, which is expensive in a large body. Only the strict decoder does it,
// within its limits, so peekType reads past a duplicate.
func TestPeekType_DoesNotTrackNames(t *testing.T) {
	t.Parallel()
	if got := peekType([]byte(`{"attachments":{"a":0,"a":0},"type":"t"}`)); got != "t" {
		t.Errorf("got %q, want t", got)
	}
}
