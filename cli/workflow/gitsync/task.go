// Package gitsync is the program of a Git source's task. It follows a branch or a tag, and deploys its commits with the
// ordinary commands and the source's token.
//
// The task keeps nothing: the cluster records what was deployed. Each poll runs in a process of its own, so that
// an idle task holds little memory, and a commit that exhausts it is reported like any other failure.
package gitsync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"shoal/api/client"
	"shoal/api/gitspec"
	"shoal/cli/progress"
)

// Task is the environment of one source.
type Task struct {
	Stack   string
	Version string // of this program
	WorkDir string
	Log     io.Writer
	// Generation is that of the source whose secrets the task has.
	Generation uint64
}

// FromEnvironment returns the task that this process runs in.
func FromEnvironment(stack, version string, log io.Writer) (Task, error) {
	if _, err := os.Stat(gitspec.Socket); err != nil {
		return Task{}, errors.New("this command runs only in the task of a Git source: use 'shoal git add'")
	}
	t := Task{Stack: stack, Version: version, WorkDir: gitspec.WorkDir, Log: log}
	t.Generation, _ = strconv.ParseUint(os.Getenv(gitspec.EnvGeneration), 10, 64) // 0 if it is not set
	return t, os.MkdirAll(t.privateDir(), 0o700)
}

func (t Task) logf(format string, args ...any) { fmt.Fprintf(t.Log, format+"\n", args...) }

// secret returns nil for one that the source does not have.
func (t Task) secret(file string) ([]byte, error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// privateDir has what is not part of a checkout.
func (t Task) privateDir() string { return filepath.Join(t.WorkDir, ".task") }

func (t Task) clientConfig() (client.Config, error) {
	token, err := os.ReadFile(gitspec.TokenFile)
	return client.Config{Host: "unix://" + gitspec.Socket, Token: string(token), UserAgent: "shoal/" + t.Version}, err
}

func (t Task) connect() (*client.Client, error) {
	config, err := t.clientConfig()
	if err != nil {
		return nil, err
	}
	return client.New(config)
}

func (t Task) report(ctx context.Context, api *client.Client, r gitspec.Report) error {
	_, err := client.RetryOutage(ctx, progress.PollPatience, func(ctx context.Context) (struct{}, error) {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		return struct{}{}, api.ReportOnGitSource(ctx, t.Stack, r)
	})
	return err
}

// readSource passes on the time of the last poll, unless that is zero.
func (t Task) readSource(ctx context.Context, api *client.Client, polledAt time.Time) (gitspec.Source, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return api.GitSourceHeartbeat(ctx, t.Stack, polledAt)
}

// isReady reports whether this task may deploy now. After an update of the source, it leaves that to its replacement.
func (t Task) isReady(s gitspec.Source) bool {
	return s.Paused == "" && s.WaitsFor == "" && s.Generation == t.Generation
}
