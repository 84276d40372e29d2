package schema

import (
	"os"
	"testing"
)

func TestUnsubscribeSchema(t *testing.T) {
	validate := newSchemaValidator(t)
	english, err := os.ReadFile("../../text/unsubscribepage/languages/en.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for text, valid := range map[string]bool{
		string(english): true, "button: Abmelden": true,
		"buton: Abmelden": false, "button: [a]": false, "done: Erledigt.": false,
	} {
		if err := validate("unsubscribe", text); (err == nil) != valid {
			t.Errorf("%q: got error %v, want valid = %t", text, err, valid)
		}
	}
}
