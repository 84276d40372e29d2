package dashboard

import "testing"

func TestSanitizeHTML(t *testing.T) {
	t.Parallel()
	for page, want := range map[string]string{
		`<p>a</p><script>b</script><p>c</p>`:                                         `<p>a</p><p>c</p>`,
		`<p>a</p><script/><img src="https://example.com/1"></script><p>c</p>`:        `<p>a</p><p>c</p>`,
		`<noscript><a href="https://example.com/">b</a></noscript><p>c</p>`:          `<p>c</p>`,
		`<style>p { color: red }</style><a href="https://example.com/" id="x">b</a>`: `<style>p { color: red }</style><a id="x">b</a>`,
	} {
		if got := sanitizeHTML(page); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", page, got, want)
		}
	}
}
