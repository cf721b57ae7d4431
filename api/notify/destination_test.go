package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The values are the test vector of the Standard Webhooks libraries.
func TestSign(t *testing.T) {
	got, err := Sign("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if want := "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestValidate(t *testing.T) {
	for want, change := range map[string]func(*Spec){
		"<nil>":               func(*Spec) {},
		"invalid name":        func(s *Spec) { s.Name = "https://example.com/sesame" },
		"invalid delay":       func(s *Spec) { s.Delay = -time.Second },
		"invalid URL:":        func(s *Spec) { s.URL = "smtp://user:sesame" },
		"invalid type":        func(s *Spec) { s.Type = "sms" },
		"for type slack":      func(s *Spec) { s.Type = Slack },
		"only to e-mail":      func(s *Spec) { s.Type, s.URL = Webhook, "https://example.com" },
		"invalid secret":      func(s *Spec) { *s = Spec{Name: "a", Type: Webhook, URL: "https://example.com", Secret: "sesame"} },
		"invalid login":       func(s *Spec) { s.URL = "smtp://user:sesame@example.com" },
		"requires encryption": func(s *Spec) { s.URL = "smtp+plain://user@example.com" },
		"requires a sender":   func(s *Spec) { s.To = nil },
		"invalid address":     func(s *Spec) { s.From += "\r\nBcc: c@example.com" },
	} {
		s := Spec{
			Name: "ops", Type: Email, URL: "smtp://a@example.com@example.com", Secret: "sesame", From: "a@example.com", To: []string{"b@example.com"},
		}
		change(&s)
		if got := fmt.Sprint(s.Validate()); !strings.Contains(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("got %q, want %q without the secret", got, want)
		}
	}
}
