package build

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/registry"
)

func TestABuildGetsOnlyTheLoginsThatItUses(t *testing.T) {
	const hub = "https://index.docker.io/v1/"
	b := Builder{Login: func(name string) registry.AuthConfig {
		if name == "public.test" {
			return registry.AuthConfig{ServerAddress: name}
		}
		return registry.AuthConfig{Username: "user"}
	}}
	pinned := "@sha256:" + strings.Repeat("0", 64)
	for name, test := range map[string]struct {
		image Image
		want  string
	}{
		"no base":        {Image{Name: "a.test/app", Inline: "FROM scratch"}, ""},
		"Docker Hub":     {Image{Inline: "FROM team/base:1 AS first\nFROM first"}, hub},
		"no login":       {Image{Inline: "FROM public.test/base"}, ""},
		"pinned":         {Image{Inline: "FROM a.test:5000/base" + pinned}, "a.test:5000"},
		"a source":       {Image{Inline: "FROM a.test/base\nCOPY --from=b.test/tool / /"}, "a.test b.test"},
		"an argument":    {Image{Inline: "ARG R=a.test\nFROM $R/base", Args: map[string]*string{"R": new("b.test")}}, "b.test"},
		"an unknown tag": {Image{Inline: "ARG V=1.2\nFROM a.test/base:${V%.*}"}, "a.test"},
		"a frontend":     {Image{Inline: "# syntax=a.test/frontend:1\nFROM scratch"}, "a.test"},
		"a cache":        {Image{Inline: "FROM scratch", CacheFrom: []string{"a.test/app:cache"}}, "a.test"},
		"remote":         {Image{Name: "a.test/app", Context: "https://git.test/app.git"}, "a.test " + hub},
	} {
		if test.image.Context == "" {
			test.image.Context = t.TempDir()
		}
		sent := b.optionsOf([]Image{test.image}).Credentials
		if got := strings.Join(slices.Sorted(maps.Keys(sent)), " "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
