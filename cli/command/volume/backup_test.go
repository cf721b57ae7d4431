package volume

import (
	"strings"
	"testing"
)

func TestSimilarVolumes(t *testing.T) {
	names := []string{"shop_data", "guest_logs", "guest_data", "guest_data"}
	for name, want := range map[string]string{
		"guest": "guest_data guest_logs", "data": "guest_data shop_data", "shop_dtaa": "shop_data", "other": "",
	} {
		if got := strings.Join(similarVolumes(name, names), " "); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
