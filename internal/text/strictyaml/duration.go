package strictyaml

import (
	"fmt"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/timestamp"
)

// Duration is a time.Duration that is written as in Go ("20s", "1h30m") or with days
// ("7d"). A number without a unit is rejected.
type Duration time.Duration

// UnmarshalYAML implements yaml.Unmarshaler.
func (d *Duration) UnmarshalYAML(n *yaml.Node) error {
	v, err := timestamp.ParseDuration(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil || n.ShortTag() == tagInt && n.Value != "0" {
		return fmt.Errorf(`%s is not a duration; write a number with its unit, such as "20s", "12m", "24h" or "7d"`, describeNode(n))
	}
	*d = Duration(v)
	return nil
}

// String formats d like a time.Duration.
func (d Duration) String() string { return time.Duration(d).String() }
