package safetemplate

import (
	"bytes"
	"slices"
	"strings"
	"text/template/parse"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// maxFollowingText is the number of bytes that followingText keeps. No domain name is longer.
const maxFollowingText = 256

// followingText summarizes the part of a template that follows a node, even beyond the end of the node's block. The zero
// value is the end of the template.
type followingText struct {
	// start is the first bytes of the text, with valueMark for each action or block.
	start string
	// extendsHost is true if the output can continue a host name that precedes it.
	extendsHost bool
	// mayBeDomain is true if the output of any branch can start with a domain, as in ".{{.domain}}", or with a value.
	mayBeDomain bool
}

// closingPunctuation and hostTerminators allow for the end of a sentence, or of a link in Markdown or Slack.
const (
	closingPunctuation = ".,;!)]。"
	hostTerminators    = "/?#|" + endsURL
)

var (
	// domainSuffix requires two labels, because a whole host can precede a full stop, a port or a file extension.
	domainSuffix = lazyregexp.New(`^\x00*(?:-[\w\x00-]+)?(?:\.[\pL\w\x00-]+)+\.[\w\x00]+`)
	// possibleDomain is like domainSuffix, but also matches the host after credentials, a domain of one label such as
	// "-shop.de" or ".com", an international domain, and a domain from a variable.
	possibleDomain = lazyregexp.New(`^(?:@\pL|` +
		`(?:-[\w\x00-]+)?(?:(?:\.[\pL\pM\w-]*)+\x00|(?:\.[\pL\pM\w-]+){2,}|\.localhost)|` +
		`-[\w-]+\.\pL\w+|\.(?i:com|net|org)\b)`)
	// commonDomain and domainEnd distinguish a domain from the end of a file name.
	commonDomain = lazyregexp.New(`(?i)\.(?:com|net|org|edu|gov|io|co|ai|app|dev|eu|uk|de|fr|example|test)$`)
	domainEnd    = lazyregexp.New(`^[\pL\w\x00.-]*\.[A-Za-z]+(?:/|:[\d\x00])`)
	// fileSuffix matches endings such as ".min.js". Only zip is also a top-level domain, so it must follow a version number.
	fileSuffix = lazyregexp.New(`(?i)\.(?:avif|css|csv|gif|gz|html?|ics|jpe?g|js|json|mp[34]|pdf|php|png|svg|txt|webp|xml|` +
		`7z|apk|aspx|bz2|deb|dmg|docx?|epub|exe|jar|m3u8|msi|pkg|pptx?|rpm|tar|tgz|wav|webm|xlsx?|xz|zst|\d+\.zip)$`)
)

// isDomain reports whether the text starts with the rest of a host name, such as ".shop.example". startsHost is true if
// the value before the text directly follows "://".
func (f followingText) isDomain(startsHost bool) bool {
	suffix := strings.TrimRight(domainSuffix.FindString(f.start), valueMark)
	mayBeFile := fileSuffix.MatchString(suffix) || strings.HasSuffix(suffix, ".")
	if !f.extendsHost || suffix == "" || mayBeFile {
		return false
	}
	if startsHost && !strings.HasPrefix(suffix, valueMark) {
		return true
	}
	// The text can end a file name with any extension, as in https://{{.base}}{{.name}}.en.vtt.
	return commonDomain.MatchString(suffix) || domainEnd.MatchString(f.start)
}

// followingTexts returns the text that follows each node of l, given the text that follows l.
func followingTexts(l *parse.ListNode, after followingText) []followingText {
	all := make([]followingText, len(l.Nodes))
	for i, n := range slices.Backward(l.Nodes) {
		all[i] = after
		after = after.prependNode(n)
	}
	return all
}

func (f followingText) prependNode(n parse.Node) followingText {
	switch n := n.(type) {
	case *parse.TextNode:
		return f.prependText(n.Text)
	case *parse.IfNode:
		return f.prependBranch(&n.BranchNode)
	case *parse.WithNode:
		return f.prependBranch(&n.BranchNode)
	case *parse.RangeNode:
		return f.prependIteration(n)
	default:
		return f.prependValue()
	}
}

func (f followingText) prependText(text []byte) followingText {
	if rest := bytes.TrimLeft(text, closingPunctuation); len(rest) > 0 {
		f.extendsHost = !hasByte(hostTerminators, rest[0])
	}
	text = text[:min(len(text), maxFollowingText)]
	f.start = string(text) + f.start[:min(len(f.start), maxFollowingText-len(text))]
	f.mayBeDomain = string(text) == valueMark || f.extendsHost && startsWithDomain(f.start)
	return f
}

func (f followingText) prependValue() followingText { return f.prependText([]byte(valueMark)) }

func startsWithDomain(text string) bool {
	suffix := strings.TrimRight(possibleDomain.FindString(text), valueMark)
	return suffix != "" && !fileSuffix.MatchString(suffix)
}

func (f followingText) prependBranch(b *parse.BranchNode) followingText {
	result := f.prependValue()
	first := f.prependList(b.List)
	second := f.prependList(b.ElseList)
	result.extendsHost = first.extendsHost || second.extendsHost
	result.mayBeDomain = first.mayBeDomain || second.mayBeDomain
	if first.isDomain(false) && second.isDomain(false) { // the block chooses between domains
		result.start = first.start
	}
	return result
}

// prependIteration prepends a loop's remaining iterations, of which there may be none.
func (f followingText) prependIteration(n *parse.RangeNode) followingText {
	result := f.prependValue()
	result.mayBeDomain = f.mayBeDomain || f.prependBranch(&n.BranchNode).mayBeDomain
	return result
}

func (f followingText) prependList(l *parse.ListNode) followingText {
	if l == nil {
		return f
	}
	for _, n := range slices.Backward(l.Nodes) {
		f = f.prependNode(n)
	}
	return f
}
