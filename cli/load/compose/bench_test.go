package compose

import "testing"

func BenchmarkLoad(b *testing.B) {
	for b.Loop() {
		if _, err := Load(b.Context(), Options{Files: []string{"testdata/spec/common.yaml"}, Stack: "shop", Env: []string{"TOKEN=x", "TAG=1"}}); err != nil {
			b.Fatal(err)
		}
	}
}
