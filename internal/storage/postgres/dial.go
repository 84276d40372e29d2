package postgres

import (
	"net"
	"time"
)

// deadPeerTimeout is how long a server may be unreachable before its connection is closed. It exceeds the
// statement timeout. A host that loses power does not close its connections, and Linux would wait 15
// minutes by default.
const deadPeerTimeout = 10 * time.Second

var dialer = net.Dialer{
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: deadPeerTimeout / 2, Interval: deadPeerTimeout / 4, Count: 2},
	Control:         setUserTimeout,
}
