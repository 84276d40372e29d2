package strictyaml

import "testing"

func TestAppendItem(t *testing.T) {
	t.Parallel()
	for src, want := range map[string]string{
		"":                  "keys:\n  - {name: b}\n",
		"# mine":            "# mine\nkeys:\n  - {name: b}\n",
		"keys:\n":           "keys:\n  - {name: b}\n",
		"# mine\nkeys: []":  "# mine\nkeys:\n  - {name: b}\n",
		"keys: [{name: a}]": "keys:\n  - {name: a}\n  - {name: b}\n",
		"\ufeffkeys:\r\n# Ann's\r\n- name: a\r\n": "keys:\n  # Ann's\n  - name: a\n  - {name: b}\n",
	} {
		if got, err := AppendItem([]byte(src), "keys", "- {name: b}"); err != nil || string(got) != want {
			t.Errorf("%q: got %q, %v; want %q", src, got, err, want)
		}
	}
}

func TestRemoveItem(t *testing.T) {
	t.Parallel()
	const src, want = "# mine\nkeys:\n  - name: a\n    sum: \"01\"\n  - {name: b} # kept\n", "# mine\nkeys:\n  - {name: b} # kept\n"
	if got, err := RemoveItem([]byte(src), "keys", 0); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
