package raftstore

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"shoal/internal/test/tiertest"
)

// sector is what a disk writes whole or not at all.
const sector = 512

// call is a system call of a process that was watched.
type call struct {
	name   string
	args   []string // strings as they were, without quotes
	result int
}

// journal runs a command and returns its calls that change files, in the order in
// which they were done.
func journal(t *testing.T, cmd *exec.Cmd) []call {
	t.Helper()
	path, err := exec.LookPath("strace")
	if err != nil {
		tiertest.Unavailable(t, errors.New("strace is not installed; `make setup` installs it"))
	}
	file := filepath.Join(t.TempDir(), "journal")
	cmd.Args = append([]string{
		path, "-f", "-qq", "--seccomp-bpf", "-xx", "-s", "100000000", "-e", "signal=none", "-o", file,
		"-e", "trace=openat,close,write,pwrite64,ftruncate,fsync,fdatasync,renameat,renameat2,unlinkat,mkdirat", cmd.Path,
	}, cmd.Args[1:]...)
	cmd.Path = path
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	text, err := os.ReadFile(file)
	must(t, err)
	return parseJournal(t, string(text))
}

func parseJournal(t *testing.T, text string) (calls []call) {
	t.Helper()
	whole := regexp.MustCompile(`^(\w+)\((.*)\) += (-?\d+)`)
	began := map[string]string{} // by thread
	for line := range strings.Lines(text) {
		thread, line, _ := strings.Cut(strings.TrimSpace(line), " ")
		line = strings.TrimSpace(line)
		if head, ok := strings.CutSuffix(line, " <unfinished ...>"); ok {
			began[thread] = head
			continue
		}
		if strings.HasPrefix(line, "<... ") {
			_, rest, _ := strings.Cut(line, " resumed>")
			line = began[thread] + rest
		}
		m := whole.FindStringSubmatch(line)
		if m == nil || strings.HasPrefix(m[3], "-") {
			continue // failed, or the end of the process
		}
		result, err := strconv.Atoi(m[3])
		must(t, err)
		args := strings.Split(m[2], ", ")
		for i, arg := range args {
			if s, ok := strings.CutPrefix(arg, `"`); ok {
				plain, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSuffix(s, `"`), `\x`, ""))
				must(t, err)
				args[i] = string(plain)
			}
		}
		calls = append(calls, call{m[1], args, result})
	}
	return calls
}

// inode is a file or directory, as a process sees it and as it is sure to be
// after a loss of power.
type inode struct {
	data, safe []byte
	writes     []write // since the last sync

	names, safeNames map[string]*inode // of a directory; nil: a file
	moves            []move            // since the last sync
}

type write struct {
	at   int
	data []byte // nil: the file gets the size at
}

// move takes a name away, gives one to a node, or both at once.
type move struct {
	from, to string
	node     *inode
}

func newDir() *inode { return &inode{names: map[string]*inode{}, safeNames: map[string]*inode{}} }

func (w write) apply(data []byte) []byte {
	end := max(w.at+len(w.data), len(data))
	if w.data == nil {
		end = w.at
	}
	next := make([]byte, end)
	copy(next, data)
	copy(next[min(w.at, end):], w.data)
	return next
}

func (m move) apply(names map[string]*inode) {
	delete(names, m.from)
	if m.node != nil {
		names[m.to] = m.node
	}
}

func (n *inode) write(w write) { n.data, n.writes = w.apply(n.data), append(n.writes, w) }
func (n *inode) move(m move)   { m.apply(n.names); n.moves = append(n.moves, m) }

func (n *inode) sync() {
	n.safe, n.writes = n.data, nil
	for _, m := range n.moves {
		m.apply(n.safeNames)
	}
	n.moves = nil
}

// crash writes to path what may be left of a node: of what was not synced, any
// part of the writes in any order, and the first of the changed names.
func (n *inode) crash(t *testing.T, random *rand.Rand, path string) {
	t.Helper()
	if n.names == nil {
		data := n.safe
		for _, w := range n.writes {
			for _, part := range w.tear(random) {
				data = part.apply(data)
			}
		}
		must(t, os.WriteFile(path, data, 0o600))
		return
	}
	must(t, os.MkdirAll(path, 0o700))
	left := maps.Clone(n.safeNames)
	for _, m := range n.moves[:random.IntN(len(n.moves)+1)] {
		m.apply(left)
	}
	for name, node := range left {
		node.crash(t, random, filepath.Join(path, name))
	}
}

// tear returns what of a write reaches the disk: all, nothing or some sectors.
func (w write) tear(random *rand.Rand) (parts []write) {
	switch random.IntN(3) {
	case 0:
		return nil
	case 1:
		return []write{w}
	}
	for at := 0; at < len(w.data); {
		end := min(len(w.data), at+sector-(w.at+at)%sector)
		if random.IntN(2) == 0 {
			parts = append(parts, write{w.at + at, w.data[at:end]})
		}
		at = end
	}
	return parts
}

// files is what a journal is played back on. Only what is below root is kept.
type files struct {
	root  string
	top   *inode
	open  map[string]*inode
	paths map[string]string // of what is open
	at    map[string]int    // where the next write goes
}

func newFiles(root string) *files {
	return &files{root: root, top: newDir(), open: map[string]*inode{}, paths: map[string]string{}, at: map[string]int{}}
}

// find returns the directory of a path and the name in it; nil: it is elsewhere.
func (f *files) find(dirFD, path string) (dir *inode, name, full string) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(f.paths[dirFD], path)
	}
	below, err := filepath.Rel(f.root, path)
	if err != nil || below == "." || strings.HasPrefix(below, "..") {
		return nil, "", path
	}
	dir = f.top
	parts := strings.Split(below, "/")
	for _, part := range parts[:len(parts)-1] {
		dir = dir.names[part]
	}
	return dir, parts[len(parts)-1], path
}

func (f *files) play(c call) error {
	fd := c.args[0]
	node := f.open[fd]
	switch c.name {
	case "openat":
		f.openat(c)
	case "close":
		delete(f.open, fd)
	case "mkdirat", "unlinkat":
		if dir, name, _ := f.find(fd, c.args[1]); dir != nil && c.name == "unlinkat" {
			dir.move(move{from: name})
		} else if dir != nil {
			dir.move(move{to: name, node: newDir()})
		}
	case "renameat", "renameat2":
		dir, from, _ := f.find(fd, c.args[1])
		other, to, _ := f.find(c.args[2], c.args[3])
		if dir != other {
			return fmt.Errorf("%s is moved to another directory", c.args[1])
		}
		if dir != nil {
			dir.move(move{from, to, dir.names[from]})
		}
	}
	if node == nil {
		return nil
	}
	return f.change(c, node)
}

func (f *files) openat(c call) {
	fd := strconv.Itoa(c.result)
	dir, name, path := f.find(c.args[0], c.args[1])
	f.paths[fd], f.at[fd] = path, 0
	delete(f.open, fd)
	switch {
	case path == f.root:
		f.open[fd] = f.top
	case dir != nil:
		if dir.names[name] == nil {
			dir.move(move{to: name, node: &inode{}})
		}
		f.open[fd] = dir.names[name]
		if strings.Contains(c.args[2], "O_TRUNC") && len(f.open[fd].data) > 0 {
			f.open[fd].write(write{})
		}
	}
}

func (f *files) change(c call, node *inode) error {
	fd := c.args[0]
	switch c.name {
	case "write":
		node.write(write{f.at[fd], []byte(c.args[1])})
		f.at[fd] += c.result
	case "pwrite64", "ftruncate":
		at, err := strconv.Atoi(c.args[len(c.args)-1])
		if err != nil {
			return err
		}
		w := write{at: at}
		if c.name == "pwrite64" {
			w.data = []byte(c.args[1])
		}
		node.write(w)
	case "fsync", "fdatasync":
		node.sync()
	}
	return nil
}
