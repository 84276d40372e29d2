package simulate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/quotedprintable"
	"net/http"
	netmail "net/mail"
	"slices"
	"strconv"
	"strings"
)

// handleEmailAPIs registers each provider's send endpoint, and those that a live check or lookup reads.
func (s *Server) handleEmailAPIs(mux *http.ServeMux) {
	static := func(p *emailAPI, pattern string, status int, body string) {
		mux.Handle(pattern, p.authenticate(s, func(w http.ResponseWriter, r *http.Request) {
			if s.failLiveCheck(w, r, channelEmail, p.writer("")) {
				return
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body) // the client may have disconnected
		}))
	}
	ses, mailgun, postmark, resend := newSES(), newMailgun(), newPostmark(), newResend()
	mux.Handle("POST /v2/email/outbound-emails", ses.handleSend(s))
	static(ses, "GET /v2/email/account", 200, `{"SendingEnabled":true,"ProductionAccessEnabled":true}`)
	static(ses, "GET /v2/email/identities/{name}", 200, `{"VerifiedForSendingStatus":true}`)
	mux.Handle("POST /v3/mail/send", newSendGrid().handleSend(s))
	mux.Handle("POST /v3/{domain}/messages.mime", mailgun.handleSend(s))
	static(mailgun, "GET /v4/domains/{domain}", 200, `{"domain":{"state":"active"}}`)
	mux.Handle("POST /email", postmark.handleSend(s))
	mux.Handle("GET /messages/outbound", postmark.authenticate(s, s.handlePostmarkSearch))
	static(postmark, "GET /server", 200, `{"DeliveryType":"Live"}`)
	mux.Handle("POST /emails", resend.handleSend(s))
	static(resend, "GET /domains", 401, `{"statusCode":401,"name":"restricted_api_key","message":"The API key can only send emails."}`)
}

func jsonString(s string) []byte {
	b, _ := json.Marshal(s) // a string always encodes
	return b
}

// splitErrorCode splits a reason into the provider's error code and its message.
func splitErrorCode(reason string) (code, message string) {
	code, message, _ = strings.Cut(reason, " ")
	return code, cmp.Or(message, "Simulated error.")
}

func hasBearerKey(r *http.Request, f *Files) bool {
	return r.Header.Get("Authorization") == "Bearer "+f.SMTPPassword
}

// parseRecipients returns the addresses in several address lists, or nil if a list is invalid.
func parseRecipients(lists ...string) (recipients []string) {
	for _, list := range lists {
		addresses, err := netmail.ParseAddressList(list)
		if err != nil && list != "" {
			return nil
		}
		for _, a := range addresses {
			recipients = append(recipients, a.Address)
		}
	}
	return recipients
}

// fieldEmail is an email as an API that builds the MIME message receives it.
type fieldEmail struct {
	from, to, replyTo, subject, text, html string
	headers                                map[string]string
	files                                  []namedFile
}

// stringOrList is a JSON string or an array of strings.
type stringOrList []string

func (l *stringOrList) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		b = fmt.Appendf(nil, "[%s]", b)
	}
	return json.Unmarshal(b, (*[]string)(l))
}

// namedFile is an attachment. Postmark calls its name Name, and the other APIs filename.
type namedFile struct{ Name, Filename string }

// message returns the MIME message, or nil if a required field is empty.
func (e fieldEmail) message() []byte {
	if e.from == "" || e.subject == "" || e.text+e.html == "" {
		return nil
	}
	const boundary = "=_simulated" // quoted-printable text never contains "=_"
	var b bytes.Buffer
	for _, h := range [][2]string{{"From", e.from}, {"To", e.to}, {"Reply-To", e.replyTo}, {"Subject", e.subject}} {
		if h[1] != "" {
			fmt.Fprintf(&b, "%s: %s\r\n", h[0], h[1])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(e.headers)) {
		fmt.Fprintf(&b, "%s: %s\r\n", name, e.headers[name])
	}
	fmt.Fprintf(&b, "Content-Type: multipart/mixed; boundary=%q\r\n", boundary)
	for _, part := range [][2]string{{"plain", e.text}, {"html", e.html}} {
		if part[1] != "" {
			fmt.Fprintf(&b, "\r\n--%s\r\nContent-Type: text/%s; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n", boundary, part[0])
			w := quotedprintable.NewWriter(&b)
			_, _ = io.WriteString(w, part[1]) // a buffer cannot fail
			_ = w.Close()
		}
	}
	for _, f := range e.files {
		fmt.Fprintf(&b, "\r\n--%s\r\nContent-Disposition: %s\r\n\r\n", boundary,
			mime.FormatMediaType("attachment", map[string]string{"filename": cmp.Or(f.Filename, f.Name)}))
	}
	fmt.Fprintf(&b, "\r\n--%s--\r\n", boundary)
	return b.Bytes()
}

type nameValues []struct{ Name, Value string }

func (list nameValues) toMap() map[string]string {
	m := map[string]string{}
	for _, each := range list {
		m[each.Name] = each.Value
	}
	return m
}

// newSES simulates SES v2. The access key ID is the SMTP user, and the signature is not verified.
func newSES() *emailAPI {
	return &emailAPI{
		name: "ses", accepted: 200,
		unauthorized: response{status: 403, reason: "UnrecognizedClientException"}, invalid: response{status: 400, reason: "BadRequestException"},
		authenticated: func(r *http.Request, f *Files) bool {
			return strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential="+f.SMTPUser+"/")
		},
		decode: func(_ *http.Request, body []byte) *apiEmail {
			var v struct {
				Destination struct{ ToAddresses, CcAddresses, BccAddresses []string }
				EmailTags   nameValues
				Content     struct{ Raw struct{ Data []byte } }
			}
			if json.Unmarshal(body, &v) != nil {
				return nil
			}
			to := slices.Concat(v.Destination.ToAddresses, v.Destination.CcAddresses, v.Destination.BccAddresses)
			return &apiEmail{recipients: parseRecipients(to...), delivery: v.EmailTags.toMap()["delivery"], message: v.Content.Raw.Data}
		},
		confirm: func(_ http.Header, id string) []byte { return fmt.Appendf(nil, `{"MessageId":%q}`, id) },
		reject: func(h http.Header, _ int, reason string) []byte {
			code, message := splitErrorCode(reason)
			h.Set("X-Amzn-ErrorType", code)
			return fmt.Appendf(nil, `{"message":%s}`, jsonString(message))
		},
	}
}

func newSendGrid() *emailAPI {
	return &emailAPI{
		name: "sendgrid", accepted: 202, authenticated: hasBearerKey,
		unauthorized: response{status: 401, reason: "Invalid API key"}, invalid: response{status: 400, reason: "Invalid request"},
		decode: func(_ *http.Request, body []byte) *apiEmail {
			type address struct{ Email, Name string }
			var v struct {
				Personalizations []struct {
					To, Cc, Bcc []address
					Args        struct{ Delivery string } `json:"custom_args"`
				}
				From        address
				Subject     string
				ReplyTo     address   `json:"reply_to"`
				ReplyToList []address `json:"reply_to_list"`
				Content     []struct{ Type, Value string }
				Attachments []namedFile
				Headers     map[string]string
				Settings    struct {
					Sandbox struct{ Enable bool } `json:"sandbox_mode"`
				} `json:"mail_settings"`
			}
			if json.Unmarshal(body, &v) != nil || len(v.Content) == 0 {
				return nil
			}
			format := func(a address) string {
				if a.Email == "" {
					return ""
				}
				// net/mail would leave a backslash in an encoded name, which makes the header invalid.
				if encoded := mime.BEncoding.Encode("utf-8", a.Name); encoded != a.Name && strings.Contains(a.Name, `\`) {
					return encoded + " <" + a.Email + ">"
				}
				return (&netmail.Address{Name: a.Name, Address: a.Email}).String()
			}
			e := fieldEmail{from: format(v.From), replyTo: format(v.ReplyTo), subject: v.Subject, headers: v.Headers, files: v.Attachments}
			if e.replyTo != "" && len(v.ReplyToList) > 0 {
				return nil // the two fields are mutually exclusive
			}
			for _, a := range v.ReplyToList {
				e.replyTo = strings.TrimPrefix(e.replyTo+", "+format(a), ", ")
			}
			for _, part := range v.Content {
				if part.Type == "text/html" {
					e.html = part.Value
				} else {
					e.text = part.Value
				}
			}
			m := &apiEmail{sandbox: v.Settings.Sandbox.Enable}
			for _, p := range v.Personalizations {
				m.delivery = p.Args.Delivery
				for _, a := range slices.Concat(p.To, p.Cc, p.Bcc) {
					m.recipients = append(m.recipients, a.Email)
					e.to = cmp.Or(e.to, format(a))
				}
			}
			m.message = e.message()
			return m
		},
		confirm: func(h http.Header, id string) []byte {
			h.Set("X-Message-Id", id)
			return nil
		},
		reject: func(_ http.Header, _ int, reason string) []byte {
			return fmt.Appendf(nil, `{"errors":[{"message":%s}]}`, jsonString(cmp.Or(reason, "Simulated error.")))
		},
	}
}

func newMailgun() *emailAPI {
	return &emailAPI{
		name: "mailgun", accepted: 200,
		unauthorized: response{status: 401, reason: "Forbidden"}, invalid: response{status: 400, reason: "Invalid request"},
		authenticated: func(r *http.Request, f *Files) bool {
			user, password, _ := r.BasicAuth()
			return user == "api" && password == f.SMTPPassword
		},
		decode: func(r *http.Request, body []byte) *apiEmail {
			r.Body = io.NopCloser(bytes.NewReader(body))
			if r.ParseMultipartForm(maxEmailRequest) != nil {
				return nil
			}
			file, _, err := r.FormFile("message")
			if err != nil {
				return nil
			}
			defer file.Close()
			message, _ := io.ReadAll(file) // it is in memory
			return &apiEmail{recipients: parseRecipients(r.Form["to"]...), delivery: r.FormValue("v:delivery"), message: message}
		},
		confirm: func(_ http.Header, id string) []byte {
			return fmt.Appendf(nil, `{"id":"<%s@mailgun.example>","message":"Queued. Thank you."}`, id)
		},
		reject: func(_ http.Header, status int, reason string) []byte {
			if status == 200 || status == 401 { // Mailgun responds with plain text
				return []byte(reason)
			}
			return fmt.Appendf(nil, `{"message":%s}`, jsonString(cmp.Or(reason, "Simulated error.")))
		},
	}
}

func newPostmark() *emailAPI {
	return &emailAPI{
		name: "postmark", accepted: 200,
		unauthorized: response{status: 401, reason: "10 Invalid server token"}, invalid: response{status: 422, reason: "300 Invalid request"},
		authenticated: func(r *http.Request, f *Files) bool { return r.Header.Get("X-Postmark-Server-Token") == f.SMTPPassword },
		decode: func(_ *http.Request, body []byte) *apiEmail {
			var v struct {
				From, To, Cc, Bcc, ReplyTo, Subject, TextBody, HTMLBody string
				Attachments                                             []namedFile
				Headers                                                 nameValues
				Metadata                                                struct{ Delivery string }
			}
			if json.Unmarshal(body, &v) != nil {
				return nil
			}
			return &apiEmail{recipients: parseRecipients(v.To, v.Cc, v.Bcc), delivery: v.Metadata.Delivery,
				message: fieldEmail{v.From, v.To, v.ReplyTo, v.Subject, v.TextBody, v.HTMLBody, v.Headers.toMap(), v.Attachments}.message()}
		},
		confirm: func(_ http.Header, id string) []byte {
			return fmt.Appendf(nil, `{"MessageID":%q,"ErrorCode":0,"Message":"OK"}`, id)
		},
		reject: func(_ http.Header, _ int, reason string) []byte {
			code, message := splitErrorCode(reason)
			n, _ := strconv.Atoi(code) // 0 if the fault gives no code
			return fmt.Appendf(nil, `{"ErrorCode":%d,"Message":%s}`, n, jsonString(message))
		},
	}
}

// handlePostmarkSearch finds a delivered email by the delivery ID in its metadata.
func (s *Server) handlePostmarkSearch(w http.ResponseWriter, r *http.Request) {
	entries, err := ReadLog(s.journal.path)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	type message struct {
		Status   string
		Metadata map[string]string
	}
	found, id := []message{}, r.URL.Query().Get("metadata_delivery")
	if slices.ContainsFunc(entries, func(e Entry) bool { return e.Account == "postmark" && e.Delivery == id && e.TookEffect }) {
		found = append(found, message{"Sent", map[string]string{"delivery": id}})
	}
	writeJSON(w, map[string][]message{"Messages": found})
}

func newResend() *emailAPI {
	return &emailAPI{
		name: "resend", accepted: 200, authenticated: hasBearerKey, keys: &idempotencyKeys{},
		unauthorized: response{status: 400, reason: "validation_error API key is invalid"}, invalid: response{status: 422, reason: "validation_error"},
		decode: func(_ *http.Request, body []byte) *apiEmail {
			var v struct {
				From, Subject, Text, HTML string
				ReplyTo                   stringOrList `json:"reply_to"`
				Attachments               []namedFile
				To, Cc, Bcc               []string
				Headers                   map[string]string
				Tags                      nameValues
			}
			if json.Unmarshal(body, &v) != nil {
				return nil
			}
			return &apiEmail{recipients: parseRecipients(slices.Concat(v.To, v.Cc, v.Bcc)...), delivery: v.Tags.toMap()["delivery"],
				message: fieldEmail{v.From, strings.Join(v.To, ", "), strings.Join(v.ReplyTo, ", "), v.Subject, v.Text, v.HTML, v.Headers, v.Attachments}.message()}
		},
		confirm: func(_ http.Header, id string) []byte { return fmt.Appendf(nil, `{"id":%q}`, id) },
		reject: func(_ http.Header, status int, reason string) []byte {
			code, message := splitErrorCode(reason)
			return fmt.Appendf(nil, `{"statusCode":%d,"name":%s,"message":%s}`, status, jsonString(cmp.Or(code, "application_error")), jsonString(message))
		},
	}
}
