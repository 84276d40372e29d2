package request_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/policy"
)

func TestSettings_ListEveryPolicyField(t *testing.T) {
	t.Parallel()
	listed := map[string]bool{"type": true, "file": true, "version": true} // not settings
	for _, s := range request.Settings(&policy.Policy{}) {
		listed[strings.ReplaceAll(s.Path[0].(string), "_", "")] = true
	}
	for field := range reflect.TypeFor[policy.Policy]().Fields() {
		if field.IsExported() && !listed[strings.ToLower(field.Name)] {
			t.Errorf("Settings lacks Policy.%s", field.Name)
		}
	}
}
