package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"shoal/internal/backoff"
	"shoal/internal/net/outbound"
)

const (
	runnerAttempts   = 5
	runnerTimeout    = 30 * time.Second
	maxResponseBytes = 64 << 10
)

// gitHubToken requests an ID token from the runner of a job.
func gitHubToken(ctx context.Context, getenv func(string) string, audience string) (string, error) {
	endpoint, err := url.Parse(getenv("ACTIONS_ID_TOKEN_REQUEST_URL"))
	if err != nil || endpoint.Host == "" {
		return "", errors.New("this job cannot request an ID token: run it on GitHub Actions, with permissions: {id-token: write}")
	}
	query := endpoint.Query()
	query.Set("audience", audience)
	endpoint.RawQuery = query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.String(), nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("Authorization", "Bearer "+getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN"))
	for attempt := 1; ; attempt++ {
		token, isTemporary, err := requestToken(request)
		if err == nil {
			return token, nil
		}
		if !isTemporary || attempt == runnerAttempts {
			return "", fmt.Errorf("request an ID token from GitHub: %w", err)
		}
		if err := backoff.Pause(ctx, backoff.Step(250*time.Millisecond, 5*time.Second, attempt)); err != nil {
			return "", err
		}
	}
}

func requestToken(request *http.Request) (token string, isTemporary bool, _ error) {
	response, err := (&http.Client{Timeout: runnerTimeout}).Do(request)
	if err != nil {
		return "", true, err
	}
	defer response.Body.Close()
	var body struct{ Value, Message string }
	err = json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&body)
	if refusal := outbound.StatusError(response.StatusCode); refusal != nil {
		if body.Message != "" {
			refusal = fmt.Errorf("%w: %.300q", refusal, body.Message)
		}
		// GitHub also responds with 403 while it still considers the job pending.
		return "", response.StatusCode != http.StatusUnauthorized, refusal
	}
	return body.Value, true, err
}
