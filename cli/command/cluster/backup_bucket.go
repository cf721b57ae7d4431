package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"
	"unicode"

	"shoal/cli/command"
	"shoal/core/volumerpc"
)

const (
	accessKeyVariable = "AWS_ACCESS_KEY_ID"
	secretKeyVariable = "AWS_SECRET_ACCESS_KEY" //nolint:gosec // the name of a variable
	sessionVariable   = "AWS_SESSION_TOKEN"
)

// repositoryURL converts the ways to write a bucket or a directory to restic's. Its errors quote no credentials.
func repositoryURL(text string) (string, error) {
	if path.IsAbs(text) {
		return path.Clean(text), nil
	}
	rest, isS3 := strings.CutPrefix(text, "s3:")
	rest = strings.TrimPrefix(rest, "//")
	hasScheme := strings.HasPrefix(rest, "http://") || strings.HasPrefix(rest, "https://")
	if !hasScheme {
		rest = "https://" + rest
	}
	u, err := url.Parse(rest)
	switch {
	case err != nil || !isS3 && !hasScheme || u.Host == "" || strings.ContainsAny(rest, "?# "):
		return "", errors.New("invalid URL: use s3://ENDPOINT/BUCKET[/PREFIX], or an absolute directory that all nodes have mounted")
	case u.User != nil:
		return "", errors.New("invalid URL: it must not contain the keys; the command asks for them")
	}
	bucket := strings.TrimSuffix(path.Clean("/"+u.Path), "/")
	// Amazon's tools have the bucket in the place of the endpoint.
	if mayBeBucket := !strings.ContainsAny(u.Host, ".:"); mayBeBucket && strings.HasPrefix(text, "s3://") && !hasScheme {
		return "", fmt.Errorf("%s has no endpoint: for Amazon S3, use s3://s3.REGION.amazonaws.com/%s; for a server named %s, use https://%[2]s",
			text, u.Host+bucket, u.Host)
	}
	switch {
	case bucket == "":
		return "", fmt.Errorf("%s needs both an endpoint and a bucket, as in s3://s3.eu-central-1.amazonaws.com/BUCKET", text)
	case u.Scheme == "http":
		return "s3:http://" + u.Host + bucket, nil
	}
	return "s3:" + u.Host + bucket, nil
}

// readBucketKeys returns the content of the secret with the keys, or "" if none are given.
func readBucketKeys(ctx context.Context, s *command.Shell, url, file string) (string, error) {
	lookUp := s.Getenv
	switch {
	case path.IsAbs(url) && file != "":
		return "", errors.New("--credentials-file does not apply to a directory")
	case path.IsAbs(url):
		return "", nil
	case file != "":
		text, err := s.ReadValue("credentials-file", file)
		if err != nil {
			return "", err
		}
		env, err := volumerpc.ParseEnv(text, "--credentials-file")
		if err != nil {
			return "", err
		}
		lookUp = volumerpc.Repository{Env: env}.Variable
	case s.Terminal().Is:
		var err error
		if lookUp, err = askForKeys(ctx, s); err != nil {
			return "", err
		}
	}
	if file == "" && lookUp(accessKeyVariable) == "" && lookUp(secretKeyVariable) == "" {
		return "", nil
	}
	if lookUp(sessionVariable) != "" {
		s.Warn([]string{"These keys have a session token, so backups fail when it expires. Repeat the command with permanent keys before then."})
	}
	return formatKeys(url, lookUp)
}

// askForKeys takes keys from the environment only with consent, because those of a laptop may open far more than a bucket.
func askForKeys(ctx context.Context, s *command.Shell) (lookUp func(string) string, _ error) {
	prompt := "Access key ID: "
	if s.Getenv(accessKeyVariable) != "" {
		prompt = "Access key ID (Enter for $" + accessKeyVariable + "): "
	}
	id, err := s.ReadSecret(ctx, prompt)
	if err != nil || strings.TrimSpace(id) == "" {
		return s.Getenv, err
	}
	secret, err := s.ReadSecret(ctx, "Secret access key: ")
	return volumerpc.Repository{Env: []string{accessKeyVariable + "=" + id, secretKeyVariable + "=" + secret}}.Variable, err
}

func formatKeys(url string, lookUp func(string) string) (string, error) {
	// A default region of the user's may be that of other buckets.
	region := cmp.Or(volumerpc.EndpointRegion(url), lookUp("AWS_REGION"), lookUp(volumerpc.RegionVariable))
	var text strings.Builder
	for _, v := range []struct {
		name, value string
		isRequired  bool
	}{
		{accessKeyVariable, lookUp(accessKeyVariable), true},
		{secretKeyVariable, lookUp(secretKeyVariable), true},
		{sessionVariable, lookUp(sessionVariable), false},
		{volumerpc.RegionVariable, region, false},
	} {
		switch value := strings.TrimSpace(v.value); {
		case value == "" && v.isRequired:
			return "", fmt.Errorf("%s is missing: the keys of a bucket have both %s and %s", v.name, accessKeyVariable, secretKeyVariable)
		case strings.ContainsFunc(value, unicode.IsSpace):
			return "", fmt.Errorf("%s contains white space: copy it again", v.name)
		case value != "":
			fmt.Fprintf(&text, "%s=%s\n", v.name, value)
		}
	}
	return text.String(), nil
}
