package service

import (
	"fmt"
	"testing"
)

func TestPublishKeepsItsAddress(t *testing.T) {
	for text, want := range map[string]string{
		"127.0.0.1:5432:5432":                      "[127.0.0.1:5432->5432/tcp] 0",
		"[::1]:53:5353/udp":                        "[[::1]:53->5353/udp] 0",
		"127.0.0.1::80":                            "[127.0.0.1:*->80/tcp] 0",
		"target=80,host_ip=192.0.2.1,published=81": "[192.0.2.1:81->80/tcp] 0",
		"0.0.0.0:80:80":                            "[] 1",
		"80:80":                                    "[] 1",
		"target=80,host_ip=":                       "error",
		":80:80":                                   "[] 1",
	} {
		var v portsValue
		got := "error"
		if v.Set(text) == nil {
			got = fmt.Sprint(v.bound, len(v.Value()))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
