package postgres

import (
	"net"
	"time"
)

// silence is how long a server may be unreachable before its connection is closed. It exceeds the
// statement timeout. A host that loses power does not close its connections, and Linux would wait 15
// minutes by default.
const silence = 10 * time.Second

var dialer = net.Dialer{
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: silence / 2, Interval: silence / 4, Count: 2},
	Control:         unacknowledged,
}
