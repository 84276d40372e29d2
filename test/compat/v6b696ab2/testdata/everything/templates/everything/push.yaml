title: Order {{.id}}
subtitle: on its way
body: "It comes today. {{.code}}"
sound: default
badge: 1
image: https://example.com/{{.id}}.png
url: https://example.com/{{.id}}
data: {order: "{{.id}}"}
locale: en
apns:
  thread-id: order-{{.id}}
  category: ORDER
  interruption-level: time-sensitive
  relevance-score: 0.5
  mutable-content: true
  content-available: 1
  alert: {title-loc-key: T, title-loc-args: [a], subtitle-loc-key: S, subtitle-loc-args: [a], loc-key: B, loc-args: ["{{.id}}"]}
android: {channel_id: orders, icon: parcel, color: "#0b5cad", click_action: OPEN, title_loc_key: T, title_loc_args: [a], body_loc_key: B, body_loc_args: [a]}
webpush:
  icon: https://example.com/icon.png
  requireInteraction: true
  actions: [{action: track, title: Track, icon: "https://example.com/track.png"}]
fcm_options: {analytics_label: orders}
