package webpush

import "testing"

func TestOptions_AreInPayload(t *testing.T) {
	type object = map[string]any
	got, err := Kind{}.Prepare(object{"title": "A&B", "data": object{"n": int64(1<<53 + 1)}, "apns": object{"category": "c"},
		"webpush": object{"icon": "/i.png", "badge": "/b.png", "renotify": true, "actions": []any{object{"action": "a", "title": "A"}, object{"action": "", "title": ""}}}})
	const want = `{"actions":[{"action":"a","title":"A"}],"badge":"/b.png","data":{"n":9007199254740993},"icon":"/i.png","renotify":true,"title":"A&B"}`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
