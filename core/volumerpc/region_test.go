package volumerpc

import (
	"strings"
	"testing"
)

func TestRegion(t *testing.T) {
	for _, c := range []struct{ url, env, want string }{
		{"s3:s3.eu-central-1.amazonaws.com/b", "AWS_REGION=us-west-2", "eu-central-1"},
		{"s3:https://s3.dualstack.us-gov-west-1.amazonaws.com:443/b", "", "us-gov-west-1"},
		{"s3:s3.us-west-004.backblazeb2.com/b/p", "", "us-west-004"},
		{"s3://fsn1.your-objectstorage.com/b", "", "fsn1"},
		{"s3:s3.fr-par.scw.cloud/b", "AWS_DEFAULT_REGION=chosen", "chosen"},
		{"s3:s3.amazonaws.com/b", "AWS_REGION=us-west-2", "us-west-2"},
		{"s3:s3-external-1.amazonaws.com/b", "", ""},
		{"s3:s3.storage.example.com/s3.eu-west-1.amazonaws.com/", "", ""},
	} {
		if got := (Repository{URL: c.url, Env: strings.Fields(c.env)}).Region(); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.url, c.env, got, c.want)
		}
	}
}
