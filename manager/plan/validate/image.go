package validate

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/registry"

	"shoal/internal/apierr"
)

// IsPinned reports whether an image needs no digest lookup.
func IsPinned(image string) bool {
	ref, err := reference.ParseNormalizedNamed(image)
	_, canonical := ref.(reference.Canonical)
	return err != nil || canonical
}

// CheckRegistryAuth returns credentials that can be read, or an error that
// names the field and not what is in it.
func CheckRegistryAuth(field, auth string) (string, error) {
	if auth == "" || auth == "null" { // JavaScript clients send the latter
		return "", nil
	}
	raw, err := base64.URLEncoding.DecodeString(auth)
	if err != nil {
		raw, err = base64.RawURLEncoding.DecodeString(strings.TrimRight(auth, "="))
	}
	var config registry.AuthConfig
	if err != nil || json.Unmarshal(raw, &config) != nil {
		return "", apierr.Invalid("invalid %s: expected base64url-encoded JSON credentials", field)
	}
	return auth, nil
}
