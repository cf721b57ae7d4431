package outbound

import (
	"reflect"
	"testing"
)

func TestCheckAddress(t *testing.T) {
	for address, allowed := range map[string]bool{
		"127.0.0.1:80": true, "10.0.0.1:80": true, "169.254.1.1:80": false, "[::ffff:169.254.1.1]:80": false, "[fe80::1%eth0]:80": false,
	} {
		if err := checkAddress(address); (err == nil) != allowed {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestTransportsDialWithTheCheck(t *testing.T) {
	if reflect.ValueOf(NewTransport(nil).DialContext).Pointer() != reflect.ValueOf(Dial).Pointer() {
		t.Error("the transport does not connect with Dial")
	}
}
