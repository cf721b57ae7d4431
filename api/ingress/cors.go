package ingress

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"golang.org/x/net/http/httpguts"

	"shoal/internal/text/keyvalue"
)

// CORS lets the pages of other origins call a route. "*" in a list stands for everything.
type CORS struct {
	// Origins are SCHEME://HOST[:PORT]. The host may be a wildcard for one label.
	Origins       []string      `json:",omitempty"`
	Methods       []string      `json:",omitempty"`
	Headers       []string      `json:",omitempty"`
	ExposeHeaders []string      `json:",omitempty"`
	Credentials   bool          `json:",omitempty"`
	MaxAge        time.Duration `json:",omitempty"`
}

func (c *CORS) options() []Option {
	return []Option{
		repeated("cors_origin", "Origin whose pages may read responses, such as https://app.example.com, or `*`", &c.Origins, keyvalue.Verbatim),
		repeated("cors_method", "Method that they may use besides GET, HEAD and POST, or `*`", &c.Methods, keyvalue.Verbatim),
		repeated("cors_header", "Request header that they may send, or `*`", &c.Headers, keyvalue.Verbatim),
		repeated("cors_expose_header", "Response header that they may read", &c.ExposeHeaders, keyvalue.Verbatim),
		keyvalue.Single("cors_credentials", "Let them send cookies and passwords", &c.Credentials, parseBool),
		keyvalue.Single("cors_max_age", "Time for which browsers cache a preflight response", &c.MaxAge, keyvalue.ParseDuration),
	}
}

var originPattern = regexp.MustCompile(`^(\*|null|[a-z][a-z0-9+.-]*://((\*\.)?[a-z0-9_.-]+|\[[0-9a-f:]+\])(:\d+)?)$`)

func (c CORS) check() error {
	tokens := slices.Concat(c.Methods, c.Headers, c.ExposeHeaders)
	switch {
	case len(c.Origins) == 0 && (len(tokens) > 0 || c.Credentials || c.MaxAge != 0):
		return errors.New("the other cors options need cors_origin")
	case c.Credentials && slices.Contains(c.Origins, "*"):
		return errors.New("cors_credentials with cors_origin=* would let every site act as its visitors: name the origins")
	case c.MaxAge < 0:
		return errors.New("cors_max_age must not be negative")
	}
	for _, origin := range c.Origins {
		if !originPattern.MatchString(origin) {
			return fmt.Errorf("invalid cors_origin %.80q: use one origin in lower case and without a path, such as https://app.example.com", origin)
		}
	}
	for _, token := range tokens {
		if !httpguts.ValidHeaderFieldName(token) {
			return fmt.Errorf("invalid cors method or header %.60q: give each name as a value of its own", token)
		}
	}
	return nil
}
