package ingress

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// MaxPageBytes limits the config of an ErrorPage.
const MaxPageBytes = 256 << 10

// MaintenancePage is the Status of the page that a host in maintenance shows.
const MaintenancePage = "maintenance"

// ErrorPage is a config with HTML.
type ErrorPage struct {
	// Status is a code such as 404, a class such as 5xx, or MaintenancePage; "": 502, 503 and 504.
	Status string `json:",omitempty"`
	Config string
}

func parseErrorPage(text string) (ErrorPage, error) {
	status, config, hasStatus := strings.Cut(text, ":")
	if !hasStatus {
		return ErrorPage{Config: text}, nil
	}
	return ErrorPage{Status: status, Config: strings.TrimSpace(config)}, nil
}

func (p ErrorPage) String() string { return strings.TrimPrefix(p.Status+":"+p.Config, ":") }

// ErrorPage returns the config for a status, or "".
func (r *Route) ErrorPage(status int, inMaintenance bool) string {
	code := strconv.Itoa(status)
	keys := []string{code, code[:1] + "xx"}
	if inMaintenance {
		keys = slices.Insert(keys, 0, MaintenancePage)
	}
	if status >= 502 && status <= 504 {
		keys = append(keys, "")
	}
	for _, key := range keys {
		if i := slices.IndexFunc(r.ErrorPages, func(p ErrorPage) bool { return p.Status == key }); i >= 0 {
			return r.ErrorPages[i].Config
		}
	}
	return ""
}

var errorPageStatus = regexp.MustCompile(`^(|[45](\d\d|xx)|` + MaintenancePage + `)$`)

func (r Route) checkErrorPages() error {
	for _, p := range r.ErrorPages {
		if !errorPageStatus.MatchString(p.Status) || !isName(p.Config) {
			return fmt.Errorf("invalid error_pages %.80q: use CONFIG, or STATUS:CONFIG with a status such as 404, 5xx or maintenance", p.String())
		}
	}
	return nil
}
