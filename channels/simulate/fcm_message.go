package simulate

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// Limits of FCM.
// https://firebase.google.com/docs/reference/fcm/rest/v1/projects.messages
const (
	maxFCMPayload = 4096
	maxFCMTopic   = 2048
	maxFCMTTL     = 28 * 24 * time.Hour
)

// effectField is the key in a message's custom data under which notifier sends an ID
// that is the same in every attempt at a delivery. It is not part of FCM's API.
const effectField = "notifier_id"

type fcmMessage struct {
	validateOnly bool
	message      map[string]any

	target, effectKey, tag, title, hash string
}

// parseFCMRequest parses a send request. Like Google, it rejects unknown fields and
// wrong types with an error that gives the field path.
func parseFCMRequest(body []byte) (*fcmMessage, *response) {
	var request map[string]any
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(&request); err != nil {
		return nil, invalidFieldResponse("", "Invalid JSON payload received.")
	}
	request, refused := validateSchema("", request)
	if refused != nil {
		return nil, refused
	}
	m := &fcmMessage{}
	m.validateOnly, _ = request["validate_only"].(bool)
	m.message, _ = request["message"].(map[string]any)
	m.target = cmp.Or(m.stringAt("token"), m.stringAt("fid"))
	m.effectKey = m.stringAt("data", effectField)
	m.tag = m.stringAt("android", "notification", "tag")
	m.title = m.stringAt("notification", "title")
	m.hash = m.bodyHash()
	return m, nil
}

// stringAt returns the string at path, or "".
func (m *fcmMessage) stringAt(path ...string) string {
	s, _ := valueAt(m.message, path...).(string)
	return s
}

func valueAt(v any, path ...string) any {
	for _, name := range path {
		object, _ := v.(map[string]any)
		v = object[name]
	}
	return v
}

// bodyHash hashes the message without its TTL, which differs between attempts.
func (m *fcmMessage) bodyHash() string {
	message := maps.Clone(m.message)
	for _, path := range [][2]string{{"android", "ttl"}, {"webpush", "headers"}} {
		if object, ok := message[path[0]].(map[string]any); ok {
			object = maps.Clone(object)
			if headers, ok := object[path[1]].(map[string]any); ok {
				headers = maps.Clone(headers)
				delete(headers, "TTL")
				object[path[1]] = headers
			} else {
				delete(object, path[1])
			}
			message[path[0]] = object
		}
	}
	sum := sha256.Sum256(mustJSON(message))
	return hex.EncodeToString(sum[:])
}

// deviceTokenForm matches a registration token. Google does not specify a
// format; real tokens have about 140 to 200 of these characters.
var deviceTokenForm = lazyregexp.New(`^[A-Za-z0-9_:-]{32,}$`)

// installationIDForm matches a Firebase installation ID.
var installationIDForm = lazyregexp.New(`^[c-f][A-Za-z0-9_-]{21}$`)

// check returns FCM's error response, or nil if m is valid.
func (m *fcmMessage) check() *response {
	if a := m.checkTarget(); a != nil {
		return a
	}
	if a := m.checkData(); a != nil {
		return a
	}
	if a := m.checkOptions(); a != nil {
		return a
	}
	limit := maxFCMPayload
	if m.stringAt("topic") != "" || m.stringAt("condition") != "" {
		limit = maxFCMTopic
	}
	if m.size() > limit {
		return fcmError(http.StatusBadRequest, invalidArgument, "Android message is too big")
	}
	return nil
}

func (m *fcmMessage) checkTarget() *response {
	targets := 0
	for _, name := range []string{"fid", "token", "topic", "condition"} {
		if m.stringAt(name) != "" {
			targets++
		}
	}
	switch {
	case targets == 0:
		return fcmError(http.StatusBadRequest, invalidArgument, "Recipient of the message is not set.", "message")
	case targets > 1:
		return invalidFieldResponse("message", "Invalid value at 'message' (oneof), oneof field 'target' is already set.")
	case m.stringAt("fid") != "" && !installationIDForm.MatchString(m.stringAt("fid")):
		return fcmError(http.StatusBadRequest, invalidArgument, "The Firebase installation ID is not valid", "message.fid")
	case m.stringAt("token") != "" && !deviceTokenForm.MatchString(m.stringAt("token")):
		return fcmError(http.StatusBadRequest, invalidArgument, "The registration token is not a valid FCM registration token")
	}
	return nil
}

func (m *fcmMessage) checkData() *response {
	data, _ := m.message["data"].(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(data)) {
		if key == "from" || key == "message_type" || strings.HasPrefix(key, "google") || strings.HasPrefix(key, "gcm") {
			return fcmError(http.StatusBadRequest, invalidArgument, "Invalid data payload key: "+key)
		}
	}
	return nil
}

func (m *fcmMessage) checkOptions() *response {
	if ttl, ok := valueAt(m.message, "android", "ttl").(string); ok {
		n, err := strconv.ParseFloat(strings.TrimSuffix(ttl, "s"), 64)
		if err != nil || !strings.HasSuffix(ttl, "s") || n < 0 || n > maxFCMTTL.Seconds() {
			return fcmError(http.StatusBadRequest, invalidArgument, "Invalid TTL.", "message.android.ttl")
		}
	}
	if ttl := m.stringAt("webpush", "headers", "TTL"); ttl != "" {
		if n, err := strconv.ParseInt(ttl, 10, 64); err != nil || n < 0 || n > int64(maxFCMTTL.Seconds()) {
			return fcmError(http.StatusBadRequest, invalidArgument, "Invalid TTL.", "message.webpush.headers")
		}
	}
	if p := strings.ToLower(m.stringAt("android", "priority")); p != "" && p != "normal" && p != "high" {
		return invalidFieldResponse("message.android.priority", fmt.Sprintf("Invalid value at 'message.android.priority', %q", p))
	}
	if link := m.stringAt("webpush", "fcm_options", "link"); link != "" {
		page, _, _ := strings.Cut(link, "#") // unlike a browser, url.Parse rejects a bare % in a fragment
		if u, err := url.Parse(page); err != nil || u.Scheme != "https" {
			return invalidFieldResponse("message.webpush.fcm_options.link", "The link must be HTTPS.")
		}
	}
	return nil
}

// size returns the total length of the keys and values sent to an Android
// device. FCM does not document the exact calculation.
func (m *fcmMessage) size() int {
	return payloadBytes(m.message["notification"]) + payloadBytes(m.message["data"]) + payloadBytes(valueAt(m.message, "android", "notification")) +
		payloadBytes(valueAt(m.message, "android", "data"))
}

func payloadBytes(v any) int {
	switch v := v.(type) {
	case string:
		return len(v)
	case json.Number:
		return len(v)
	case bool:
		return len(strconv.FormatBool(v))
	case map[string]any:
		n := 0
		for name, value := range v {
			n += len(name) + payloadBytes(value)
		}
		return n
	case []any:
		n := 0
		for _, value := range v {
			n += payloadBytes(value)
		}
		return n
	}
	return 0
}

func invalidFieldResponse(field, message string) *response {
	return fcmError(http.StatusBadRequest, "", message, field)
}
