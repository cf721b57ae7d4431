package volumerpc

import (
	"cmp"
	"strings"

	"shoal/internal/text/lazyregexp"
)

// RegionVariable is the only variable from which every version of restic takes the region.
const RegionVariable = "AWS_DEFAULT_REGION"

// regionalEndpoint has a group for each form of host name with a region. The chart postgres-ha has the same forms.
var regionalEndpoint = lazyregexp.New(`^s3:(?:https?:)?/*(?:` +
	`s3(?:-fips)?(?:\.dualstack)?[.-]([a-z]+(?:-[a-z]+)+-\d+)\.amazonaws\.com(?:\.cn)?|` +
	`s3\.([a-z0-9-]+)\.(?:backblazeb2\.com|wasabisys\.com|scw\.cloud|io\.cloud\.ovh\.net)|` +
	`([a-z0-9]+)\.(?:digitaloceanspaces|your-objectstorage)\.com` +
	`)(?::\d+)?/`)

// EndpointRegion returns the region in the host name of a known provider, or "".
func EndpointRegion(url string) string {
	groups := regionalEndpoint.FindStringSubmatch(strings.ToLower(url))
	if groups == nil {
		return ""
	}
	return cmp.Or(groups[1:]...)
}

// Region returns the region to sign requests for, or "" if restic has to ask the server.
func (r Repository) Region() string {
	return cmp.Or(r.Variable(RegionVariable), EndpointRegion(r.URL), r.Variable("AWS_REGION"))
}

// Variable returns the last value that Env has for a name, or "".
func (r Repository) Variable(name string) (value string) {
	for _, line := range r.Env {
		if rest, ok := strings.CutPrefix(line, name+"="); ok {
			value = rest
		}
	}
	return value
}
