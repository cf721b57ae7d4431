package ingress

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// AuthService is a service whose 2xx response admits a request.
type AuthService struct {
	Service string
	Port    uint16 `json:",omitempty"` // 0: that of its first route
	Path    string `json:",omitempty"` // escaped, and may have a query; "": "/"
}

// ParseAuthService reads SERVICE[:PORT][/PATH].
func ParseAuthService(text string) (a AuthService, err error) {
	address, path, hasPath := strings.Cut(text, "/")
	if hasPath && strings.HasSuffix(address, ":") {
		return a, errors.New("remove the scheme: use SERVICE[:PORT][/PATH]")
	}
	if hasPath {
		a.Path = "/" + path
	}
	name, port, hasPort := strings.Cut(address, ":")
	if name == "" {
		return a, errors.New("use SERVICE[:PORT][/PATH]")
	}
	a.Service = name
	if hasPort {
		a.Port, err = parseNumber[uint16](port)
	}
	return a, err
}

func (a AuthService) String() string {
	if a.Port == 0 {
		return a.Service + a.Path
	}
	return a.Service + ":" + strconv.Itoa(int(a.Port)) + a.Path
}

// Target returns the route, among those of the service, that has the port and the protocol to use.
func (a AuthService) Target(routes []Route) (Route, bool) {
	i := slices.IndexFunc(routes, func(r Route) bool { return r.Port != 0 && (a.Port == 0 || a.Port == r.Port) })
	if i < 0 {
		return Route{}, false
	}
	return routes[i], true
}

func (r Route) checkAuth() error {
	if len(r.Users) == 0 {
		return r.checkForwardAuth()
	}
	if r.BasicAuth != "" {
		return errors.New("basic_auth_user conflicts with basic_auth: remove one")
	}
	if _, err := ParseUsers(r.UserFile()); err != nil {
		return fmt.Errorf("invalid basic_auth_user: %w", err)
	}
	return r.checkForwardAuth()
}

// UserFile returns Users in the form that ParseUsers reads.
func (r Route) UserFile() []byte { return []byte(strings.Join(r.Users, "\n")) }

func (r Route) checkForwardAuth() error {
	auth := r.ForwardAuth
	switch {
	case auth == AuthService{} && (len(r.AuthHeaders) > 0 || r.AuthSignIn != ""):
		return errors.New("give forward_auth_header and forward_auth_signin together with forward_auth")
	case auth == AuthService{}:
		return nil
	case !isName(auth.Service):
		return fmt.Errorf("invalid forward_auth: %.60q is not the name of a service", auth.Service)
	case auth.Path != "" && !isAbsolutePath(auth.Path):
		return fmt.Errorf("invalid forward_auth: use a path such as /verify instead of %.60q", auth.Path)
	case r.AuthSignIn != "" && !isAbsolutePath(r.AuthSignIn) && !isWebURL(r.AuthSignIn):
		return fmt.Errorf("invalid forward_auth_signin %.80q: use a URL or a path such as /oauth2/start", r.AuthSignIn)
	}
	return nil
}

var objectName = lazyregexp.New(`^[a-zA-Z0-9][\w.-]{0,199}$`)

func isName(text string) bool {
	return objectName.MatchString(text)
}

func isAbsolutePath(text string) bool {
	_, err := url.ParseRequestURI(text)
	return err == nil && text[0] == '/' && !strings.HasPrefix(text, "//") && !strings.ContainsAny(text, "# ")
}

func isWebURL(text string) bool {
	u, err := url.ParseRequestURI(text)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") && !strings.ContainsAny(text, "# ")
}
