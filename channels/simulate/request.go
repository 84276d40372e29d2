package simulate

import "net/http"

// Request is a fully received request, for tests that need more detail than Entry
// provides.
type Request struct {
	Channel string
	// Target is the HTTP method and path, or the arguments of SMTP MAIL and RCPT.
	Target string
	// Header holds the HTTP headers under their canonical names. Email headers are in
	// Body.
	Header map[string][]string
	// Body is the request body, decrypted for Web Push.
	Body []byte
	// Delivery is the delivery ID from the request's X-Delivery header.
	Delivery string
}

// Watch registers f to be called with each fully received request. f runs on the
// connection's goroutine before the response is sent. Pass nil to unregister it.
func (s *Server) Watch(f func(*Request)) { s.watch.Store(&f) }

// notifyWatcher builds a Request and passes it to the Watch callback, if there is one.
func (s *Server) notifyWatcher(make func() *Request) {
	if f := s.watch.Load(); f != nil && *f != nil {
		(*f)(make())
	}
}

func (s *Server) reportHTTPRequest(channel string, r *http.Request, body []byte) {
	s.notifyWatcher(func() *Request {
		return &Request{Channel: channel, Target: r.Method + " " + r.URL.Path, Header: r.Header, Body: body, Delivery: r.Header.Get("X-Delivery")}
	})
}

// reportPushRequest exposes the content of an APNs, FCM or Expo request to Server.Watch, Config.Arrived and the inbox.
// It skips requests that send no message.
func (s *Server) reportPushRequest(e *Entry, p *push) {
	if p.unlogged {
		return
	}
	e.Type = p.headers["x-type"]
	if e.Text == "" {
		e.Text = string(p.body)
	}
	s.notifyWatcher(func() *Request {
		h := make(map[string][]string, len(p.fields))
		for _, f := range p.fields {
			name := http.CanonicalHeaderKey(f.Name)
			h[name] = append(h[name], f.Value)
		}
		return &Request{Channel: e.Channel, Target: p.method + " " + p.path, Header: h, Body: p.body, Delivery: p.headers["x-delivery"]}
	})
}
