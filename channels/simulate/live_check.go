package simulate

import (
	"net/http"
	"strings"
)

// A live check is a request without a message, with which a sender tests its account. It fails only during an outage, is
// never logged, and uses up neither a fault's Times nor a random number.

// These are the addresses that the live checks of FCM and Expo use.
const (
	fcmCheckToken   = "notifier-check"
	expoCheckTicket = "00000000-0000-4000-8000-ffffffffffff"
)

// isAPNsCheck reports whether p is a background push to a token of zeros.
func isAPNsCheck(p *push) bool {
	return p.headers["apns-push-type"] == "background" && p.token() == strings.Repeat("0", 64)
}

// forLiveCheck returns the fault that fails a channel's live check, or nil.
func (fs *faults) forLiveCheck(channel string) *Fault {
	if f := fs.findUnconditional(channel); f != nil && f.isOutage() {
		return f
	}
	if channel == channelExpo { // its check is a request for a receipt
		return fs.findUnconditional(channelExpoReceipts)
	}
	return nil
}

// findUnconditional returns the first fault that applies to every HTTP request of a channel, or nil.
func (fs *faults) findUnconditional(channel string) *Fault {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	// No filter for an address, a delivery or a type matches these attributes.
	anyMessage := requestAttrs{channel: channel, stage: StageDot, emailAPI: channel == channelEmail}
	for _, f := range fs.list {
		certain := f.Probability == 0 || f.Probability == 1
		if certain && f.Times == 0 && f.matches(anyMessage) {
			return &f
		}
	}
	return nil
}

func (f *Fault) isOutage() bool {
	return f.Kind == FaultHang || f.Kind == FaultStatus && f.Status >= http.StatusInternalServerError
}

// failLiveCheck fails a live check over HTTP/1.1 if its channel has an outage, and reports whether it did.
func (s *Server) failLiveCheck(w http.ResponseWriter, r *http.Request, channel string, write reply) bool {
	f := s.faults.forLiveCheck(channel)
	if f == nil {
		return false
	}
	if f.Kind == FaultHang {
		select {
		case <-r.Context().Done():
		case <-s.done:
		}
		panic(http.ErrAbortHandler)
	}
	a := f.httpResponse(&response{})
	a.setHeaders(w.Header())
	write(w, a)
	return true
}
