package mailhook

import "testing"

func TestParseTopic_Partitions(t *testing.T) {
	t.Parallel()
	for location, want := range map[string]string{
		"aws:sns:eu-central-1":         "https://sns.eu-central-1.amazonaws.com/",
		"aws-us-gov:sns:us-gov-west-1": "https://sns.us-gov-west-1.amazonaws.com/",
		"aws-cn:sns:cn-north-1":        "https://sns.cn-north-1.amazonaws.com.cn/",
		"aws-eusc:sns:eusc-de-east-1":  "https://sns.eusc-de-east-1.amazonaws.eu/",
	} {
		if got, err := parseTopic("arn:" + location + ":123456789012:events"); err != nil || got.baseURL != want {
			t.Errorf("%s: got %q, %v; want %q", location, got.baseURL, err, want)
		}
	}
}
