package client_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/containerd/errdefs"
)

func TestWhyTakesOnlyTheHostOfAURL(t *testing.T) {
	sent := make(chan string, 1)
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		sent <- strings.TrimPrefix(r.URL.Path, "/shoal/v1/why/")
		w.Write([]byte("{}"))
	})
	for ref, want := range map[string]string{
		"https://blog.test/":       "blog.test",
		"http://intranet/a?b=c":    "intranet",
		"https://me:pw@blog.test/": "blog.test",
		"blog.test/admin":          "blog.test",
		"intranet:8080":            "intranet",
		"*.blog.test":              "*.blog.test",
		"web.1":                    "web.1",
		"shop/web":                 "shop/web",
		"shop:web":                 "shop:web",
		"web.1?":                   "web.1?",
	} {
		if _, err := c.Why(t.Context(), ref); err != nil {
			t.Fatalf("%s: %v", ref, err)
		}
		if got := <-sent; got != want {
			t.Errorf("%s: asked for %q, want %q", ref, got, want)
		}
	}
	for _, ref := range []string{"https://", "https:///admin", "/admin"} {
		if _, err := c.Why(t.Context(), ref); !errdefs.IsInvalidArgument(err) {
			t.Errorf("%s: got %v", ref, err)
		}
	}
}
