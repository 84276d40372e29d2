title: Order {{.id}}
body: It comes today.
apns: {sound: {critical: 1, name: alarm.caf, volume: 0.5}}
android: {notification_priority: PRIORITY_HIGH, sound: alarm, sticky: true, visibility: PRIVATE}
webpush: {badge: "https://example.com/badge.png", renotify: true}
