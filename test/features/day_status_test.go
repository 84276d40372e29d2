package features

import (
	"net/http"
	"strings"
	"sync"
	"time"
)

// watchStatus polls /statusz on every node, as an uptime monitor would, until stop is called. The only problems that it
// accepts are the runaway's pause and the restart of a node.
func (d *day) watchStatus() (stop func()) {
	const capPause = "A frequency cap has paused a message type\n"
	done := make(chan struct{})
	var polling sync.WaitGroup
	polls, pauses := 0, 0
	unexpected := map[string]int{}
	polling.Go(func() {
		for tick := time.Tick(time.Second); ; {
			select {
			case <-done:
				return
			case <-tick:
			}
			for _, s := range d.Nodes {
				code, body := s.ReadStatus("")
				polls++
				switch {
				case code == http.StatusOK:
				case body == capPause:
					pauses++
				case d.isRestarting() && (code == 0 || strings.HasPrefix(body, "Not accepting notifications: the server is")):
				default:
					_, details := s.ReadStatus(dayKeyPrefix + dayOperator)
					unexpected[body+details]++
				}
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		polling.Wait()
		for problem, n := range unexpected {
			d.t.Errorf("%d polls of /statusz reported:\n%s", n, problem)
		}
		d.t.Logf("of %d polls of /statusz, %d reported the runaway's pause", polls, pauses)
	})
}
