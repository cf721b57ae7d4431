package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var unsafeInFileName = regexp.MustCompile(`[^\w.-]`)

// KeepLogs copies every *.log of the lab and its hosts to a new directory that
// outlives the lab, and returns that directory: $SHOAL_TEST_LOGS/NAME (see
// Config.Name), or a temporary one. It returns "" if there are no logs.
func (l *Lab) KeepLogs() (string, error) {
	logs := l.logs()
	if len(logs) == 0 {
		return "", nil
	}
	name := cmp.Or(l.cfg.Name, strings.TrimSuffix(filepath.Base(os.Args[0]), ".test"))
	dir, err := createLogDir(unsafeInFileName.ReplaceAllString(name, "_"))
	if err != nil {
		return "", fmt.Errorf("keep the lab's logs: %w", err)
	}
	var errs []error
	for _, log := range logs {
		errs = append(errs, copyLog(filepath.Join(l.cfg.Dir, log), filepath.Join(dir, log)))
	}
	return dir, errors.Join(errs...)
}

// Abort closes a lab that could not be set up. It keeps the logs, and returns cause with their location.
func (l *Lab) Abort(cause error) error {
	dir, err := l.KeepLogs()
	if dir != "" {
		cause = fmt.Errorf("%w\nthe hosts' logs are in %s", cause, dir)
	}
	return errors.Join(cause, err, l.Close())
}

// logs returns paths relative to the lab's directory.
func (l *Lab) logs() []string {
	if l.cfg.Dir == "" {
		return nil
	}
	own, _ := fs.Glob(os.DirFS(l.cfg.Dir), "*.log") // fails only for a malformed pattern
	hosts, _ := fs.Glob(os.DirFS(l.cfg.Dir), "*/*.log")
	return append(own, hosts...)
}

// createLogDir never reuses a directory: a test can have several labs, and packages run in parallel.
func createLogDir(name string) (string, error) {
	root := os.Getenv("SHOAL_TEST_LOGS")
	if root == "" {
		return os.MkdirTemp("", "shoal-logs-"+name+"-")
	}
	if err := os.MkdirAll(root, 0o755); err != nil {
		return "", err
	}
	dir := filepath.Join(root, name)
	for n := 2; ; n++ {
		err := os.Mkdir(dir, 0o755)
		if !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
		dir = filepath.Join(root, fmt.Sprintf("%s-%d", name, n))
	}
}

func copyLog(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	dst, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}
