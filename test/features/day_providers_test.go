package features

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// badAddresses is the number of distinct bad device tokens, and of bad mailboxes.
const badAddresses = 100

func badToken(i int) string   { return fmt.Sprintf("bad%061x", i) }
func badMailbox(i int) string { return fmt.Sprintf("bad%d@example.com", i) }

const (
	// bouncingPrefix starts the mailboxes whose emails are accepted, and then bounce.
	bouncingPrefix = "gone-"
	// filteredMailbox rejects the type "receipt" as spam, and quotes it.
	filteredMailbox = "filtered@example.com"
	// rejectedNumber's provider rejects every login code, and quotes it.
	rejectedNumber = "+12025550199"
	// unreachableNumber is the number for which the simulator reports "undelivered".
	unreachableNumber = "+15005553005"
)

func (d *day) startProviders() {
	d.primary = d.startProvider(e2e.PrimaryAccount)
	d.sim = d.startProvider(e2e.BackupAccount)
	d.own = d.startProvider("")
	d.startHosts()
}

// startProvider starts a simulator that posts its email receipts to the given account, unless that is empty.
func (d *day) startProvider(emailAccount string) *simulate.Server {
	sim := e2e.StartProvidersWith(d.t, simulate.Config{Seed: d.seed, Arrived: func(e simulate.Entry) {
		id, err := notifier.ParseDeliveryID(e.Delivery)
		if err != nil || !e.TookEffect {
			return
		}
		if e.Channel == "email" && emailAccount != "" {
			d.receipts.reportEmail(emailAccount, id, &e)
		}
		e.Text = ""
		d.arrivals.LoadOrStore(id.Notification, &e)
	}})
	sim.SetFaults(d.backgroundFaults())
	return sim
}

// backgroundFaults returns what is always wrong with the providers, and their latency.
func (d *day) backgroundFaults() (faults []simulate.Fault) {
	if d.livedIn {
		for i := range badAddresses {
			faults = append(faults, simulate.Fault{Address: badToken(i), Kind: simulate.FaultDeadToken}, simulate.Fault{Address: badMailbox(i), Kind: simulate.FaultDeadToken})
		}
		faults = append(faults,
			simulate.Fault{Channel: "sms", Type: "login_code", Address: rejectedNumber, Kind: simulate.FaultStatus, Status: http.StatusBadRequest,
				Reason: "21617 The body '" + daySecret + " is your code' is too long"},
			// Only largestTenant sends this type.
			simulate.Fault{Channel: "email", Type: "receipt", Address: filteredMailbox, Kind: simulate.FaultReply, Stage: simulate.StageDot, Status: 554,
				Reason: "5.7.1 The subject '" + dayMarker + "' looks like spam"})
	}
	return append(faults, simulate.Fault{Kind: simulate.FaultDelay, Delay: 50 * time.Millisecond})
}

// dayHosts holds the receivers of webhooks. The healthy ones forward to the simulator.
type dayHosts struct {
	// urls begins with the hosts that are broken in a lived-in installation.
	urls   []string
	broken int
	// release ends the requests that hang.
	release func()

	mu sync.Mutex
	// log holds the requests to broken hosts.
	log []simulate.Entry
}

func (d *day) startHosts() {
	released := make(chan struct{})
	h := &dayHosts{broken: dayScale.hosts / 20, release: sync.OnceFunc(func() { close(released) })}
	d.hosts = h
	for i := range dayScale.hosts {
		refuses, hangs := i%3 == 0, i%3 == 1
		if broken := d.livedIn && i < h.broken; !broken || refuses {
			proxy := servertest.NewProxy(d.t, strings.TrimPrefix(d.sim.HTTPURL(), "http://"))
			d.RequireNoError(proxy.Refuse(broken))
			h.urls = append(h.urls, "http://"+proxy.Addr())
			continue
		}
		host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			payload, _ := io.ReadAll(r.Body) // an incomplete request is logged too
			fence, _ := strconv.ParseInt(r.Header.Get("X-Attempt"), 10, 64)
			h.mu.Lock()
			h.log = append(h.log, simulate.Entry{Time: time.Now(), Channel: "webhook", Delivery: r.Header.Get("X-Delivery"), Fence: fence, MayTakeEffect: true})
			h.mu.Unlock()
			if hangs {
				select {
				case <-r.Context().Done():
				case <-released:
				}
			}
			http.Error(w, "cannot process "+string(payload), http.StatusServiceUnavailable)
		}))
		d.t.Cleanup(func() { h.release(); host.Close() })
		h.urls = append(h.urls, host.URL)
	}
}

// isBroken reports whether a webhook URL belongs to a broken host.
func (h *dayHosts) isBroken(url string) bool {
	return slices.ContainsFunc(h.urls[:h.broken], func(host string) bool { return strings.HasPrefix(url, host+"/") })
}

// request makes one request, and returns the status and body, or 0 without a response.
func (d *day) request(c *http.Client, method, path string, header http.Header, body []byte) (status int, text string) {
	req, err := http.NewRequestWithContext(d.t.Context(), method, d.publicURL+path, bytes.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	if header != nil {
		req.Header = header.Clone()
	}
	// A node closes a connection that has sent no request for five seconds, and the transport may pick it just then.
	// This header is not sent, but allows the transport to retry on another connection.
	req.Header["Idempotency-Key"] = nil
	res, err := c.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer res.Body.Close()
	response, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err.Error()
	}
	return res.StatusCode, string(response)
}

func (d *day) postForm(path string, header http.Header, form string) {
	d.t.Helper()
	header.Set("Content-Type", "application/x-www-form-urlencoded")
	d.post(path, header, []byte(form))
}

// post retries a request until a node acknowledges it or the test ends. Only a restart may make a retry necessary.
func (d *day) post(path string, header http.Header, body []byte) {
	d.t.Helper()
	testkit.Eventually(d.t, "a node responds to "+path, func() bool {
		status, text := d.request(d.balanced, http.MethodPost, path, header, body)
		done := status == http.StatusOK || d.t.Context().Err() != nil
		if !done && !d.isRestarting() {
			d.t.Fatalf("POST %s: got %d %s", path, status, text)
		}
		return done
	})
}
