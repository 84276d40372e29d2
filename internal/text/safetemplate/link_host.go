package safetemplate

import (
	"strings"

	"golang.org/x/net/idna"
	"golang.org/x/net/publicsuffix"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

var (
	// harmlessEnd matches what can follow a host name without changing it: a port, and the end of a sentence.
	harmlessEnd = lazyregexp.New(`^(?::\d+)?[.,;:!)\]。]*$`)
	// nextLabel matches template text that adds a label to a host.
	nextLabel = lazyregexp.New(`\.\pL`)
	// labelText matches text that cannot end a host.
	labelText = lazyregexp.New(`^[\pL\pM\pN_.%-]*$`)
)

// checkHost returns the end of the host that starts at start. A value must not extend a host that is already whole,
// unless the template continues the host after the value, as in https://app.shop{{.stage}}.example.
func (r rendered) checkHost(start int) (end int, fault *linkFault) {
	end = r.findEnd(start, `/?#\`, "&,;()*")
	// Browsers read a backslash as a slash, but other programs do not. Only the \/ of JavaScript is certainly one.
	if rest := r.text[end:]; strings.HasPrefix(rest, `\`) && !strings.HasPrefix(rest, `\/`) {
		end++
	}
	start = r.skipCredentials(start, end)
	r.skipTo(start)

	// The values from first on have appended text[wholeEnd:extendedEnd] to a whole host, unless wholeEnd is 0.
	var first printedValue
	wholeEnd, extendedEnd := 0, 0
	for i, v := range r.values {
		if v.from >= end {
			break
		}
		if wholeEnd == 0 {
			first = v
			wholeEnd = r.findWholeHost(start, v.from)
		}
		if wholeEnd == 0 {
			continue
		}
		extendedEnd = min(v.to, end)
		if r.continuesHost(i, end) {
			if added := r.text[wholeEnd:extendedEnd]; !labelText.MatchString(added) && !harmlessEnd.MatchString(added) {
				break
			}
			wholeEnd = 0
		}
	}
	if wholeEnd > 0 && !harmlessEnd.MatchString(r.text[wholeEnd:extendedEnd]) {
		return end, &linkFault{first.action, hostChanged}
	}
	return end, nil
}

// skipCredentials returns the position after the template's last @ in text[start:end], or start if it has none.
func (r rendered) skipCredentials(start, end int) int {
	for i := start; i < end; i++ {
		if r.text[i] == '@' && !r.isInValue(i) {
			start = i + 1
		}
	}
	return start
}

// continuesHost reports whether the template adds a label after values[i], within the host that ends at end.
func (r rendered) continuesHost(i, end int) bool {
	from := min(r.values[i].to, end)
	if i+1 < len(r.values) && r.values[i+1].from < end {
		between := r.text[from:r.values[i+1].from]
		return strings.HasSuffix(between, ".") || nextLabel.MatchString(between)
	}
	return nextLabel.MatchString(r.text[from:end])
}

// maxLastLabel is the length of the longest label of a host name, with its dot and a port.
const maxLastLabel = 70

// findWholeHost returns the end of the host name if text[start:end] is a whole host with an optional port, and
// otherwise 0.
func (r rendered) findWholeHost(start, end int) int {
	if end <= start {
		return 0
	}
	start = max(start, end-maxLastLabel)
	name := r.text[start:end]
	if withoutPort, hasPort := strings.CutSuffix(strings.TrimRight(name, "0123456789"), ":"); hasPort {
		name = withoutPort
	}
	dot := strings.LastIndexByte(name, '.')
	if label := strings.ToLower(name[dot+1:]); label == "localhost" || dot >= 0 && isTopLevelDomain(label) {
		return start + len(name)
	}
	return 0
}

// isTopLevelDomain reports whether a label in lower case is a public or reserved top-level domain.
func isTopLevelDomain(label string) bool {
	switch label {
	case "":
		return false
	case "example", "internal", "invalid", "local", "test":
		return true
	}
	ascii, err := idna.ToASCII(label)
	_, isPublic := publicsuffix.PublicSuffix("a." + ascii)
	return err == nil && isPublic
}
