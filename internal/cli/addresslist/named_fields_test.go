package addresslist

import (
	"strings"
	"testing"
)

func TestRead_ColumnMatchesSeveralFields(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, text, want string
		problems         int
	}{
		{"nested owner", `[{"owner":{"email":"BOB"},"email":"ANN"}]`, "ANN", 0},
		{"capitalized fields", `[{"Owner":{"Email":"BOB"},"Email":"ANN"}]`, "ANN", 0},
		{"owner who is also listed", `{"email":"ANN","owner":{"email":"BOB"}} {"owner":{"email":"ANN"}}`, "ANN", 0},
		{"several lists", `{"bounces":[{"email":"ANN"}],"data":{"complaints":[{"email":"BOB"}]}}`, "ANN BOB", 0},
		{"joined exports", `{"email":"ANN"} {"data":{"email":"BOB"}}`, "ANN BOB", 0},
		{"nested copy", `{"email":"ANN","data":{"email":"ANN"}} {"data":{"email":"BOB"}}`, "ANN BOB", 0},
		{"nested copy from an array", `{"email":["ANN","c@example.com"],"data":{"email":"ANN"}} {"data":{"email":"BOB"}}`, "ANN c@example.com BOB", 0},
		{"nested copy from a list", `{"email":"ANN, c@example.com","data":{"email":"ANN"}} {"data":{"email":"BOB"}}`, "ANN c@example.com BOB", 0},
		{"empty exact field", `{"email":null,"contact":{"email":"ANN"}}`, "ANN", 1},
		{"record with only an owner", `{"email":"ANN","owner":{"email":"BOB"}} {"owner":{"email":"BOB"}}`, "ANN", 1},
	} {
		list, err := readList(expandAddresses(tc.text), "email", "")
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		var got []string
		for address := range list.Addresses {
			got = append(got, address.Value)
		}
		if strings.Join(got, " ") != expandAddresses(tc.want) || len(list.Problems) != tc.problems {
			t.Errorf("%s: got %v and %v, want %s and %d problems", tc.name, got, list.Problems, tc.want, tc.problems)
		}
	}
}

func TestRead_AdvisedColumnIsSafeToPaste(t *testing.T) {
	t.Parallel()
	_, err := readList(expandAddresses(`{"$email":"ANN","status":"subscribed"}`), "", "")
	if err == nil || !strings.Contains(err.Error(), `-column '$email' `) {
		t.Errorf("got %v, want the field in single quotes", err)
	}
}
