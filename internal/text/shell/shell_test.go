package shell

import "testing"

func TestQuoting(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ arg, word, quoted string }{
		{"email=ann@example.com", `email=ann@example.com`, `"email=ann@example.com"`},
		{"", `''`, `""`},
		{"first name", `'first name'`, `"first name"`},
		{`a "b"`, `'a "b"'`, `"a \"b\""`},
		{"$email", `'$email'`, `'$email'`},
		{"it's new!", `'it'\''s new!'`, `'it'\''s new!'`},
	} {
		if got := Words("-to", c.arg); got != "-to "+c.word {
			t.Errorf("Words(-to, %q) = %s, want -to %s", c.arg, got, c.word)
		}
		if got := Quote(c.arg); got != c.quoted {
			t.Errorf("Quote(%q) = %s, want %s", c.arg, got, c.quoted)
		}
	}
}

func TestIsLiteral(t *testing.T) {
	t.Parallel()
	for characters, want := range map[string]bool{"aé ,'*": true, "$`!\"\\\n\x1b": false} {
		for _, r := range characters {
			if got := IsLiteral(r); got != want {
				t.Errorf("IsLiteral(%q) = %t, want %t", r, got, want)
			}
		}
	}
}
