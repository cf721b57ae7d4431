package compose

import (
	"fmt"
	"strings"
	"testing"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
)

func specOfService(t *testing.T, service string) stackspec.Spec {
	t.Helper()
	file := strings.NewReader("services: {web: {image: nginx, " + service + "}}")
	p, err := Load(t.Context(), Options{Files: []string{"-"}, Stdin: file, Stack: "shop", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	return p.Spec
}

func TestADescriptionHidesSecrets(t *testing.T) {
	mask := specdiff.NewMasker(appspec.Content{Sensitive: []string{"hunter$of-a-chart", "hunter in words"}})
	for _, service := range []string{
		`environment: {DB_PASSWORD: hunter2}`,
		`environment: {TLS_KEY: "line\nhunter2"}`,
		`environment: {URL: "pg://app:hunter2@db/shop"}`,
		`environment: {NOTE: "hunter$$of-a-chart"}`,
		`command: [serve, --password, hunter2, --token=hunter2]`,
		`command: [hunter, in, words]`,
		`healthcheck: {test: [CMD, check, --password, hunter2]}`,
		`post_start: [{command: [setup], environment: {API_KEY: hunter2}}]`,
		`logging: {driver: splunk, options: {splunk-token: hunter2}}`,
		`deploy: {labels: {basicauth.users: hunter2}}`,
	} {
		spec := specOfService(t, service)
		text, errText := Describer{}.Describe("shop", spec, mask)
		lines, errLines := Describer{}.Compare("shop", specOfService(t, ""), spec, mask)
		if errText != nil || errLines != nil {
			t.Fatal(errText, errLines)
		}
		for _, shown := range []string{text, fmt.Sprint(lines)} {
			if strings.Contains(shown, "hunter") || !strings.Contains(shown, appspec.Hidden) {
				t.Errorf("%s is shown as:\n%s", service, shown)
			}
		}
	}
}

func TestAComparisonShowsOnlyWhatDiffers(t *testing.T) {
	from := specOfService(t, "command: [serve, a, -v], environment: {SAME: x, OLD: x, PASSWORD: one}")
	to := specOfService(t, "command: [serve, b, -v], environment: {SAME: x, NEW: x, PASSWORD: two}")
	const want = `
 services:
   web:
     command:
       - (hidden)
-      - (hidden)
+      - (hidden) (changed)
       - (hidden)
     environment:
-      OLD: (hidden)
-      PASSWORD: (hidden)
+      PASSWORD: (hidden) (changed)
+      NEW: (hidden)`
	lines, err := Describer{}.Compare("shop", from, to, specdiff.Masker{})
	var got strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&got, "\n%c%s", line.Sign, line.Value)
	}
	if err != nil || got.String() != want {
		t.Errorf("got %v and%s", err, &got)
	}
}

func TestDefaultsAreNoDifference(t *testing.T) {
	stored := specOfService(t, "isolation: default, deploy: {endpoint_mode: vip}")
	lines, err := Describer{}.Compare("shop", stored, specOfService(t, ""), specdiff.Masker{})
	if err != nil || len(lines) > 0 {
		t.Errorf("got %v, %v", lines, err)
	}
}
