package fieldname

import "testing"

func TestFoldAndSnakeCase(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, folded, snake string }{
		{"send_at", "sendat", "send_at"},
		{"sendAt", "sendat", "sendat"},
		{" Send -- At ", "sendat", "send_at"},
		{"\ufeffE-Mail\u00a0(2)", "email2", "e_mail_2"},
		{"metadata.delivery", "metadatadelivery", "metadata_delivery"},
		{"Größe m²", "größem²", "größe_m²"},
		{"姓名", "姓名", "姓名"},
		{"#", "", ""},
		{"", "", ""},
	} {
		if got := Fold(tc.name); got != tc.folded {
			t.Errorf("Fold(%q) = %q, want %q", tc.name, got, tc.folded)
		}
		if got := SnakeCase(tc.name); got != tc.snake {
			t.Errorf("SnakeCase(%q) = %q, want %q", tc.name, got, tc.snake)
		}
	}
}
