package cli

import "testing"

func TestFanout_ShowsHowItReadsCells(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = "recipient,email,total,due\n1,a@example.com,2.500,03/04/2027\n"
	f.upload(file, "-dry-run -file-locale en-US", 0, "is read as 4 March 2026", "March 4, 2027")
	f.upload(file, "-dry-run -file-locale de_DE.UTF-8", 0, "2,500 is read as two and a half", "$2,500.00")
	f.upload(file, "-file-locale en_GB.UTF-8", 0, "is read as 3 April 2026", "2.500 is read as two and a half")
	f.wantEmails("a@example.com: Customer paid $2.50 April 3, 2027")
}
