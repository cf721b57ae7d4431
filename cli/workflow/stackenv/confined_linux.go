package stackenv

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"shoal/internal/apierr"
	"shoal/internal/host/helperproc"
)

const (
	helperCommand = "load-stored-files"
	// loadTimeout leaves a request of the dashboard the time to deploy. A load takes less than a second.
	loadTimeout = 15 * time.Second
)

// ConfinedLoader loads the files in a child process without privileges or access to the host's files.
// The program must run as root, and call [RunHelper] when it starts.
type ConfinedLoader struct {
	slot chan struct{} // one child at a time bounds the memory that users can claim
}

// NewConfinedLoader returns a loader that is safe for concurrent use.
func NewConfinedLoader() *ConfinedLoader { return &ConfinedLoader{slot: make(chan struct{}, 1)} }

// helperResponse has either a deploy or the reason why there is none.
type helperResponse struct {
	Deploy  Deploy
	Refusal string
}

// Load implements [Loader].
func (l *ConfinedLoader) Load(ctx context.Context, c Change) (Deploy, error) {
	request, err := json.Marshal(c)
	if err != nil {
		return Deploy{}, err
	}
	output, err := l.run(ctx, request)
	var response helperResponse
	if err == nil {
		err = json.Unmarshal(output, &response)
	}
	if err != nil { // not wrapped: a timeout would be reported as one of the cluster
		return Deploy{}, apierr.Failed(`load the stored files of stack %s: %v; nothing was changed, so try again or use "shoal env"`, c.Stack, err)
	}
	if response.Refusal != "" {
		return Deploy{}, apierr.Invalid("%s", response.Refusal)
	}
	return response.Deploy, nil
}

func (l *ConfinedLoader) run(ctx context.Context, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	select {
	case l.slot <- struct{}{}:
		defer func() { <-l.slot }()
		return helperproc.RunConfined(ctx, "shoal-env", helperCommand, request)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// RunHelper runs the child of a [ConfinedLoader] if args name it, and reports whether they do.
func RunHelper(args []string) (isHelper bool, err error) {
	if len(args) != 2 || args[0] != helperCommand {
		return false, nil
	}
	if err := helperproc.Confine(args[1]); err != nil {
		return true, err
	}
	var c Change
	if err := json.NewDecoder(os.Stdin).Decode(&c); err != nil {
		return true, fmt.Errorf("read the request: %w", err)
	}
	var response helperResponse
	if response.Deploy, err = (LocalLoader{}).Load(context.Background(), c); err != nil {
		response.Refusal = err.Error()
	}
	return true, json.NewEncoder(os.Stdout).Encode(response)
}
