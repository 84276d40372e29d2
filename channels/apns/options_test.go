package apns

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
	builder "github.com/sideshow/apns2/payload"
)

func TestOptions_MatchLibraryPayload(t *testing.T) {
	type object = map[string]any
	stored, err := Kind{}.Prepare(object{"title": "T", "body": "B", "android": object{"channel_id": "orders"}, "apns": object{
		"thread-id": "t", "category": "c", "interruption-level": "time-sensitive", "relevance-score": int64(0),
		"sound":           object{"name": "alarm.caf", "critical": true, "volume": 0.5},
		"mutable-content": true, "content-available": int64(1), "alert": object{"loc-key": "K", "loc-args": []any{"42", ""}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	built, err := json.Marshal(object{"push_type": "alert", "payload": builder.NewPayload().AlertTitle("T").ThreadID("t").Category("c").
		InterruptionLevel(builder.InterruptionLevelTimeSensitive).RelevanceScore(0).MutableContent().ContentAvailable().
		SoundName("alarm.caf").SoundVolume(0.5).AlertLocKey("K").AlertLocArgs([]string{"42", ""})})
	var got, want object
	if err != nil || json.Unmarshal(stored, &got) != nil || json.Unmarshal(built, &want) != nil {
		t.Fatalf("invalid JSON in %s or %s: %v", stored, built, err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("content (-want +got):\n%s", diff)
	}
}
