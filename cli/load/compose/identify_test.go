package compose

import (
	"os"
	"path/filepath"
	"testing"
)

func TestIdentify(t *testing.T) {
	for _, c := range []struct{ file, dotEnv, stack, context string }{
		{file: "name: shop\nx-context: prod\nservices: {web: {image: '${UNSET:?}'}}", stack: "shop", context: "prod"},
		{file: "name: shop-${STAGE}", dotEnv: "STAGE=test", stack: "shop-test"},
		{file: "name: shop", dotEnv: "COMPOSE_PROJECT_NAME=other", stack: "other"},
		{file: "x-context: &dir ./app\nservices: {}"},
		{file: "name: [shop"},
	} {
		dir := t.TempDir()
		for name, content := range map[string]string{"compose.yaml": c.file, ".env": c.dotEnv} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := Identify(Options{Dir: dir}); got.Stack != c.stack || got.Context != c.context {
			t.Errorf("%q: got %+v", c.file, got)
		}
	}
}
