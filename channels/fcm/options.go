package fcm

import (
	"github.com/notifier/notifier/internal/provider/push"
	"github.com/notifier/notifier/internal/provider/pushoptions"
)

// encode returns p as JSON, including its provider options.
func (p *payload) encode() ([]byte, error) {
	if len(p.options) == 0 {
		return push.Encode(p)
	}
	out, err := pushoptions.NewPayload(p)
	if err != nil {
		return nil, err
	}
	droid, ios := p.options[pushoptions.Android], p.options[pushoptions.APNs]
	if droid["title_loc_key"] != nil || droid["body_loc_key"] != nil || ios["alert"] != nil {
		// FCM copies the shared title and body to every platform, where they can override a localization key.
		// Give each platform its own copy instead, so that Merge can remove it for one platform.
		shared := out.Object("notification")
		for _, name := range []string{"title", "body"} {
			if text, ok := shared[name]; ok {
				out.Object("android", "notification")[name] = text
				out.Object("apns", "payload", "aps", "alert")[name] = text
				out.Object("webpush", "notification")[name] = text
				delete(shared, name)
			}
		}
	}
	out.Merge(droid, "android", "notification")
	out.Merge(ios, "apns", "payload", "aps")
	out.Merge(p.options[pushoptions.WebPush], "webpush", "notification")
	out.Merge(p.options[pushoptions.FCM], "fcm_options")
	return push.Encode(out)
}
