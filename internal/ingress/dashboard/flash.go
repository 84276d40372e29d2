package dashboard

import (
	"net/url"
	"strconv"
	"strings"
	"time"
)

// flashTTL is how long a confirmation message is valid.
const flashTTL = time.Minute

// flash reports the result of an action on the page that follows it.
type flash struct {
	Text      string
	IsWarning bool
}

// withFlash adds the confirmation of an action to the URL of a redirect. The message is
// signed, so a crafted link cannot make a page display arbitrary text.
func (d *Dashboard) withFlash(to, session string, f flash, now time.Time) string {
	text := strconv.FormatBool(f.IsWarning) + "." + f.Text
	at := strconv.FormatInt(now.Unix(), 10)
	signature := d.signer.sign("note", session, at, text)
	path, fragment, _ := strings.Cut(to, "#")
	join := "?"
	if strings.Contains(path, "?") {
		join = "&"
	}
	path += join + "note=" + url.QueryEscape(at+"."+signature+"."+text)
	if fragment != "" {
		path += "#" + fragment
	}
	return path
}

// readFlash returns the message that withFlash signed, or the zero flash if it is invalid or expired.
func (d *Dashboard) readFlash(signed, session string, now time.Time) flash {
	at, rest, _ := strings.Cut(signed, ".")
	signature, text, _ := strings.Cut(rest, ".")
	created, err := strconv.ParseInt(at, 10, 64)
	if err != nil || now.Sub(time.Unix(created, 0)) > flashTTL || !d.signer.verify(signature, "note", session, at, text) {
		return flash{}
	}
	isWarning, text, _ := strings.Cut(text, ".")
	return flash{Text: text, IsWarning: isWarning == "true"}
}
