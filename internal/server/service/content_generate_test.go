package service_test

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
)

// submission is a message of TestContent_Random.
type submission struct {
	form              linkForm
	name, title, text string
	link, image       string
	count             int
	order             submittedOrder
	// mailbox and filename are an email's address and the name of its attachment, if any.
	mailbox, filename string
}

// submittedOrder is structured data, which pushes and webhooks pass on.
type submittedOrder struct {
	ID    json.Number `json:"id"`
	Paid  bool        `json:"paid"`
	Items []string    `json:"items"`
}

// linkForm is a way to write a link in a template.
type linkForm struct {
	name, template string
	// build returns the intended link, in any encoding. It is nil if the variable link must arrive unchanged.
	build func(*submission) string
}

func linkForms() []linkForm {
	around := func(before string, escape func(string) string, after string) func(*submission) string {
		return func(s *submission) string { return before + escape(s.name) + after }
	}
	return []linkForm{
		{"whole", "{{.link}}", nil},
		{"conditional", "{{if .link}}{{.link}}{{else}}https://shop.example{{end}}", nil},
		{"else_branch", "{{if not .link}}https://shop.example/?q={{.name}}{{else}}{{.link}}{{end}}", func(s *submission) string { return s.link }},
		{"after_host", "https://shop.example{{.path}}", around("https://shop.example/u/", url.PathEscape, "")},
		{"query", "https://shop.example/?q={{.name}}&page=2", around("https://shop.example/?q=", url.QueryEscape, "&page=2")},
		{"path", "https://shop.example/u/{{.name}}/orders", around("https://shop.example/u/", url.PathEscape, "/orders")},
		{"hash_route", "https://app.example#/u/{{.name}}", around("https://app.example#/u/", url.PathEscape, "")},
		{"app_scheme", "shop://search?q={{.name}}", around("shop://search?q=", url.QueryEscape, "")},
	}
}

func pickOne[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func newSubmission(r *rand.Rand) *submission {
	return &submission{
		form:  pickOne(r, linkForms()...),
		name:  randomName(r),
		title: randomText(r, 1+r.IntN(5)),
		text:  randomText(r, 1+r.IntN(pickOne(r, 5, 10, 20, 200))),
		link:  randomLink(r),
		image: randomImage(r),
		count: pickOne(r, 0, 1, 42, 10_000),
		order: submittedOrder{
			ID:    pickOne[json.Number](r, "0", "42", "-7", "19.99", "9007199254740993", "18446744073709551615"),
			Paid:  r.IntN(2) == 0,
			Items: []string{randomName(r), randomText(r, 2)},
		},
		mailbox:  pickOne(r, "ann", "Ann.Lee", "ann+orders", "o'brien", "a_b-c=d", "r&d") + pickOne(r, "@example.com", "@mail.shop.example"),
		filename: pickOne(r, "", "", "invoice.pdf", "Rechnung März (2).pdf", "50%; Q&A.pdf", strings.Repeat("請求書", 12)+".pdf"),
	}
}

func randomName(r *rand.Rand) string {
	words := make([]string, 1+r.IntN(3))
	for i := range words {
		words[i] = pickOne(r,
			"Ann", "O'Brien", "D’Arcy", "Lee, Ann", "J. R. R.", `Robert "Bob"`, "(Sales)", "Müller & Söhne", "Jose\u0301", "Nguyễn Thị",
			"Łukasz", "Александра", "山田\u3000太郎", "محمد", "שרה", "प्रिया", "🌸", "AC/DC", "C++", "#1", "100%", "@ann", "<3",
			"[bot]", `CORP\nancy`, "Team: Ops;", "a=b", "ann@example.com", "two  spaces", "<ann@example.com>")
	}
	return strings.Join(words, " ")
}

func randomText(r *rand.Rand, phrases int) string {
	var b strings.Builder
	for i := range phrases {
		if i > 0 {
			b.WriteString(pickOne(r, " ", " ", " ", ", ", "  ", "\n", "\n\n", "\r\n", " \n", "\t", "\n.\n"))
		}
		b.WriteString(pickOne(r,
			"Your order has shipped.", "50% off", "12,50\u00a0€", "$5 + tax", "a < b && c > d", "<b>bold</b>", "&amp;", "“quoted” – it’s…",
			"ご注文の商品を発送しました。", "تم شحن طلبك", "👩\u200d👩\u200d👧 🇩🇪 ❤\ufe0f", "From here", "...", "--", "=20", "=?utf-8?Q?a?=",
			"{{.name}}", "{text}", "${HOME}", "%s", `{"a": [1]}`, `C:\new\u0041`, "null", "007", "true",
			strings.Repeat("0123456789", 9), randomName(r), randomLink(r)))
	}
	return b.String()
}

func randomLink(r *rand.Rand) string {
	return pickOne(r, "https://", "https://", "https://", "http://", "HTTPS://") +
		pickOne(r, "shop.example", "app.shop.example:8443", "bücher.example", "xn--bcher-kva.example") +
		pickOne(r, "", "", "/", "/orders/42", "/a%20b/c%2Fd", "/my page", "/商品/é", "/sale/50%-off", "/wiki/Go_(game)", "/@ann/it's;v=1") +
		pickOne(r, "", "", "?a=1&copy=2", "?q=a+b%26c", "?off=50%", "?next=https://shop.example/", "?ids[]=1|2", "?token=YQ==") +
		pickOne(r, "", "", "#", "#top", "#/orders/42?tab=1", "#!/a", "#:~:text=a%20b", "#zoom=50%")
}

// unparsableImage is a path with a bare percent sign, for which FCM's SDK would reject the push.
const unparsableImage = "/50%-off.png"

func randomImage(r *rand.Rand) string {
	return pickOne(r, "https://cdn.example", "https://cdn.example:8443", "https://bücher.example") +
		pickOne(r, "/p/7.jpg", "/logo@2x.png", "/My Photo (1).JPG", "/写真.png", "/w_300,h_200/a.webp", "/o/users%2F42.png", "/a+b.gif", unparsableImage) +
		pickOne(r, "", "", "?w=600&h=400", "?X-Amz-Credential=a%2Fb&sig=a%2Bb%3D", "#v2")
}

func (s *submission) request(key string, to contentTarget) map[string]any {
	address := maps.Clone(to.address)
	request := map[string]any{
		"key":       key,
		"type":      s.form.name,
		"recipient": "u_1",
		"to":        map[notifier.Channel][]any{to.channel: {address}},
		"data": map[string]any{
			"name": s.name, "title": s.title, "text": s.text, "link": s.link, "image": s.image, "count": s.count, "order": s.order,
			"path": "/u/" + url.PathEscape(s.name),
		},
	}
	if to.channel != notifier.ChannelEmail {
		return request
	}
	address["address"] = s.mailbox
	address["name"] = s.name
	if s.filename != "" {
		request["attachments"] = []notifier.Attachment{{Filename: s.filename, ContentType: "application/pdf", Content: []byte("%PDF-1.7")}}
	}
	return request
}

// mayBeRejected reports whether the API has a reason to reject s with code. It keeps the test from passing because
// nothing is accepted.
func (s *submission) mayBeRejected(ch notifier.Channel, code notifier.Code) bool {
	if code == notifier.CodeTemplateFailed {
		return ch == notifier.ChannelFCM && strings.Contains(s.image, unparsableImage)
	}
	if code != notifier.CodePayloadTooLarge || ch == notifier.ChannelEmail || ch == notifier.ChannelWebhook {
		return false
	}
	if ch == notifier.ChannelSMS {
		return len(s.text) > 400
	}
	return len(s.title+s.text) > 1000 // FCM carries both twice
}
