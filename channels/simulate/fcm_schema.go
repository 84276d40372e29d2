package simulate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// fcmSchema returns the proto field names allowed in the object at path, or
// false if any field is allowed.
// https://firebase.google.com/docs/reference/fcm/rest/v1/projects.messages
func fcmSchema(path string) ([]string, bool) {
	switch path {
	case "":
		return []string{"message", "validate_only"}, true
	case "message":
		return []string{"name", "data", "notification", "android", "webpush", "apns", "fcm_options", "fid", "token", "topic", "condition"}, true
	case "message.notification":
		return []string{"title", "body", "image"}, true
	case "message.android":
		return []string{"collapse_key", "priority", "ttl", "restricted_package_name", "data", "notification", "fcm_options",
			"direct_boot_ok", "bandwidth_constrained_ok", "restricted_satellite_ok"}, true
	case "message.android.notification":
		return []string{"title", "body", "icon", "color", "sound", "tag", "click_action", "body_loc_key", "body_loc_args",
			"title_loc_key", "title_loc_args", "channel_id", "ticker", "sticky", "event_time", "local_only", "notification_priority",
			"default_sound", "default_vibrate_timings", "default_light_settings", "vibrate_timings", "visibility",
			"notification_count", "light_settings", "image", "bypass_proxy_notification", "proxy"}, true
	case "message.apns":
		return []string{"headers", "payload", "fcm_options", "live_activity_token"}, true
	case "message.webpush":
		return []string{"headers", "data", "notification", "fcm_options"}, true
	case "message.webpush.fcm_options":
		return []string{"link", "analytics_label"}, true
	case "message.fcm_options", "message.android.fcm_options":
		return []string{"analytics_label"}, true
	case "message.apns.fcm_options":
		return []string{"analytics_label", "image"}, true
	}
	return nil, false
}

func isStringMap(path string) bool {
	switch path {
	case "message.data", "message.android.data", "message.webpush.data", "message.webpush.headers", "message.apns.headers":
		return true
	}
	return false
}

// validateSchema validates object against the schema and returns it with snake_case
// field names, or an error response. It also accepts camelCase names.
func validateSchema(path string, object map[string]any) (map[string]any, *response) {
	if isStringMap(path) {
		return object, checkStrings(path, object)
	}
	names, known := fcmSchema(path)
	if !known {
		return object, nil
	}
	result := make(map[string]any, len(object))
	for _, written := range slices.Sorted(maps.Keys(object)) {
		name, value := snakeCase(written), object[written]
		if !slices.Contains(names, name) {
			return nil, invalidFieldResponse(path, fmt.Sprintf("Invalid JSON payload received. Unknown name %q at '%s': Cannot find field.", written, path))
		}
		below := strings.TrimPrefix(path+"."+name, ".")
		inner, isObject := value.(map[string]any)
		_, wantsObject := fcmSchema(below)
		wantsObject = wantsObject || isStringMap(below) || name == "payload"
		switch {
		case value == nil:
			continue
		case wantsObject && !isObject:
			return nil, invalidFieldResponse(below, fmt.Sprintf("Invalid value at '%s', %s", below, mustJSON(value)))
		case isObject:
			var refused *response
			if value, refused = validateSchema(below, inner); refused != nil {
				return nil, refused
			}
		case isStringField(name) && !isString(value):
			return nil, invalidFieldResponse(below, fmt.Sprintf("Invalid value at '%s' (TYPE_STRING), %s", below, mustJSON(value)))
		}
		result[name] = value
	}
	return result, nil
}

// isStringField reports whether the named field must be a string.
func isStringField(name string) bool {
	switch name {
	case "title", "body", "image", "fid", "token", "topic", "condition", "name", "collapse_key", "priority", "ttl", "tag", "sound", "link", "icon", "color":
		return true
	}
	return false
}

func isString(v any) bool { _, ok := v.(string); return ok }

// checkStrings returns an error response for the first non-string value, identified by its key's sorted index.
func checkStrings(path string, object map[string]any) *response {
	for i, name := range slices.Sorted(maps.Keys(object)) {
		if !isString(object[name]) {
			place := fmt.Sprintf("%s[%d].value", path, i)
			return invalidFieldResponse(place, fmt.Sprintf("Invalid value at '%s' (TYPE_STRING), %s", place, mustJSON(object[name])))
		}
	}
	return nil
}

func snakeCase(name string) string {
	var b strings.Builder
	for _, r := range name {
		if r >= 'A' && r <= 'Z' {
			b.WriteByte('_')
			r += 'a' - 'A'
		}
		b.WriteRune(r)
	}
	return b.String()
}
