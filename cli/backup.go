package cli

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"shoal/node"
)

func (s *shell) backupCommand() *command {
	var (
		showKey bool
		f       = &flags{}
	)
	f.toggle(&showKey, "show-key", "Print the backup encryption key instead of creating a backup")
	return &command{
		name: "backup", operands: "[OPTIONS] FILE|-", short: "Back up the cluster state",
		long: "Writes a consistent snapshot, including secrets and certificates, encrypted with the cluster's backup key.\n" +
			"Print the key with 'shoal backup --show-key' and store it separately: 'shoal restore' requires it. The key never changes.\n" +
			"Managers also write hourly backups to the backups directory in their state directory. Volume data is not included.",
		flags: f, min: 0, max: 1,
		run: func(ctx context.Context, args []string) error {
			switch {
			case showKey && len(args) > 0:
				return errors.New("--show-key cannot be combined with FILE")
			case showKey:
				var key string
				if err := s.getJSON(ctx, node.BackupPath+"/key", &key); err != nil {
					return err
				}
				_, err := fmt.Fprintln(s.out, key)
				return err
			case len(args) == 0:
				return errors.New("FILE is required: specify a path, or - for standard output")
			}
			return s.runBackup(ctx, args[0])
		},
	}
}

func (s *shell) runBackup(ctx context.Context, path string) error {
	if path == "-" {
		if s.terminal().outIs {
			return errors.New("refusing to write a backup to a terminal: specify a file or redirect standard output")
		}
		_, err := s.fetchBackup(ctx, s.out)
		return err
	}
	// Beside the file, so that a backup which fails leaves the last one alone.
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return fmt.Errorf("cannot write the backup to %s: %w", path, err)
	}
	defer func() { _ = os.Remove(temp.Name()) }() // not there any more, if all goes well
	size, err := s.fetchBackup(ctx, temp)
	if err == nil {
		err = temp.Sync()
	}
	if err = errors.Join(err, temp.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp.Name(), path); err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.out, "Written to %s, %d bytes, verified by the manager.\nRestoring requires the key from 'shoal backup --show-key'. Store it separately from the backup.\n", path, size)
	return err
}

// fetchBackup writes a backup to w and compares its sum.
func (s *shell) fetchBackup(ctx context.Context, w io.Writer) (size int64, err error) {
	resp, err := s.stream(ctx, http.MethodGet, node.BackupPath, nil, nil)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	sum := sha256.New()
	if size, err = io.Copy(io.MultiWriter(w, sum), resp.Body); err != nil {
		return size, fmt.Errorf("receive the backup: %w", err)
	}
	if got, want := hex.EncodeToString(sum.Sum(nil)), resp.Header.Get(node.BackupSumHeader); got != want {
		return size, fmt.Errorf("the backup was corrupted in transit: SHA-256 is %s, expected %s", got, want)
	}
	return size, nil
}

// stream sends and receives what may be large. An answer that is no success is
// an error.
func (s *shell) stream(ctx context.Context, method, path string, header http.Header, content io.Reader) (*http.Response, error) {
	api, err := s.connect()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, s.conn.base+path, content)
	if err != nil {
		return nil, err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := api.HTTPClient().Do(req)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("request to %s: %w: %w", api.DaemonHost(), errUnreachable, err)
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // what there is of it
		return nil, daemonError(resp.StatusCode, body)
	}
	return resp, nil
}

func (s *shell) restoreCommand() *command {
	var (
		d       = daemonFlags{stateDir: defaultStateDir, engine: defaultEngine, gossipPort: defaultGossipPort}
		keyFile string
		f       = &flags{}
	)
	f.text(&keyFile, "key-file", "File containing the backup key from 'shoal backup --show-key'")
	f.add(&address{p: &d.listen, port: "2377"}, "address", "listen-addr", "Listen address, when restoring on a new host (format: IP[:PORT])").def("the daemon's setting, " + defaultListenAddr)
	f.add(&address{p: &d.advertise, port: "2377", asGiven: true}, "address", "advertise-addr", "Advertised address, when restoring on a new host (format: IP|INTERFACE[:PORT])")
	d.local(f)
	return &command{
		name: "restore", operands: "[OPTIONS] FILE|-", short: "Restore a cluster from a backup, with this node as the only manager",
		long: "Run on a host that is not in a cluster, on the cluster's only manager, or on a manager that has lost quorum.\n" +
			"Other managers in the backup become workers. Containers keep running and workers reconnect automatically.",
		flags: f, min: 1, max: 1,
		run: func(ctx context.Context, args []string) error { return s.runRestore(ctx, args[0], keyFile, d, f) },
	}
}

func (s *shell) runRestore(ctx context.Context, path, keyFile string, d daemonFlags, f *flags) error {
	if keyFile == "" {
		return errors.New("--key-file is required: specify the file that contains the backup key")
	}
	key, err := os.ReadFile(keyFile)
	if err != nil {
		return err
	}
	in := s.in
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		in = file
	}
	if err := s.ensureDaemon(ctx, d, f); err != nil {
		return err
	}
	query := url.Values{"listenAddr": {d.listen}, "advertiseAddr": {d.advertise}}
	header := http.Header{node.BackupKeyHeader: {strings.TrimSpace(string(key))}, "Content-Type": {"application/octet-stream"}}
	resp, err := s.stream(ctx, http.MethodPost, node.RestorePath+"?"+query.Encode(), header, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = fmt.Fprintln(s.out, "Restored: this node is the only manager of its cluster. Run 'shoal node ls' to see which nodes have reconnected.\n"+
		"To add managers, run 'shoal join-token manager' and follow the instructions, or promote workers with 'shoal node promote NODE'.")
	return err
}
