package features

import (
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"

	"github.com/notifier/notifier/internal/testkit"
)

// dayPages lists the dashboard's pages, and the API's lists and public endpoints.
var dayPages = []string{"/", "/notifications", "/attention", "/fanouts", "/suppressions", "/pauses", "/policies",
	"/readyz", "/healthz", "/metrics", "/v1/notifications", "/v1/suppressions", "/v1/fanouts", "/v1/pauses"}

// browse opens one page as a tenant's user: a list, a search, or a recent notification of any tenant.
func (d *day) browse(r *rand.Rand) {
	tenant, path := d.pickTenant(r), dayPages[r.IntN(len(dayPages))]
	d.mu.Lock()
	recent := d.sent[max(0, len(d.sent)-100):]
	d.mu.Unlock()
	if draw := r.IntN(8); draw < 3 && len(recent) > 0 {
		m := recent[r.IntN(len(recent))]
		_, address := m.address()
		path = []string{"/notifications/" + m.id.String(), "/notifications?q=" + m.Recipient, "/suppressions?q=" + url.QueryEscape(*address)}[draw]
	}
	d.readPage(tenant, path)
	d.readPage("", path)
	d.count("page view")
}

// readPage returns a page as a tenant sees it, or without an API key if tenant is empty. It checks that the page does not
// reveal another tenant's content.
func (d *day) readPage(tenant, path string) string {
	c, header := d.balanced, http.Header{}
	if tenant != "" {
		c = d.signIn(tenant)
		header.Set("Authorization", "Bearer "+dayKeyPrefix+tenant)
	}
	status, text := d.request(c, http.MethodGet, path, header, nil)
	if (status == 0 || status >= 500 || status == http.StatusUnauthorized && tenant != "") && !d.isRestarting() {
		d.t.Errorf("GET %s as %q: got %d %.500s", path, tenant, status, text)
	}
	if at := strings.Index(text, dayMarker); at >= 0 && tenant != largestTenant && tenant != dayOperator {
		d.t.Errorf("GET %s as %q reveals another tenant's content: %s", path, tenant, text[max(0, at-200):at+len(dayMarker)])
	}
	return text
}

var formToken = regexp.MustCompile(`name="token" value="([^"]+)"`)

// signIn returns a client with a tenant's dashboard session, unless no node responds.
func (d *day) signIn(tenant string) *http.Client {
	if c, ok := d.sessions.Load(tenant); ok {
		return c.(*http.Client)
	}
	jar, err := cookiejar.New(nil)
	d.RequireNoError(err)
	c := &http.Client{Transport: d.balanced.Transport, Jar: jar}
	_, page := d.request(c, http.MethodGet, "/sign-in", nil, nil)
	if token := formToken.FindStringSubmatch(page); token != nil {
		form := url.Values{"token": {token[1]}, "key": {dayKeyPrefix + tenant}, "next": {"/policies"}}
		header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Sec-Fetch-Site": {"same-origin"}}
		if status, _ := d.request(c, http.MethodPost, "/sign-in", header, []byte(form.Encode())); status == http.StatusOK {
			d.sessions.Store(tenant, c)
		}
	}
	return c
}

// checkQuotedResponse waits until an account's last response quotes largestTenant's content, which the operator may see.
// Then it reads every page as others.
func (d *day) checkQuotedResponse() {
	testkit.Eventually(d.t, "the operator sees the quoted content", func() bool {
		return strings.Contains(d.readPage(dayOperator, "/readyz")+d.readPage(dayOperator, "/"), dayMarker)
	})
	for range 3 * len(d.Nodes) { // the balancer picks a random node
		for _, path := range dayPages {
			d.readPage(badTenant, path)
			d.readPage("", path)
		}
	}
	if !strings.Contains(d.readPage(largestTenant, "/notifications"), dayMarker) {
		d.t.Error("the tenant's own list does not show its content")
	}
}

func (d *day) checkLogsForSecrets() {
	f := d.sim.Files()
	secrets := []string{daySecret, dayKeyPrefix, f.SMTPPassword, f.TwilioAuthToken, f.WebhookSecret, d.primary.Files().SMTPPassword, d.own.Files().SMTPPassword}
	for _, s := range d.Nodes {
		log := s.ReadLog()
		for _, secret := range secrets {
			if at := strings.Index(log, secret); at >= 0 {
				d.t.Errorf("a log reveals a secret: %s", log[strings.LastIndexByte(log[:at], '\n')+1:at+len(secret)])
			}
		}
	}
}
