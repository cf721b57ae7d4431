//go:build docker

package volume

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
)

func TestDockerSingleFiles(t *testing.T) {
	const script = `mkdir -p 'a/b c/empty' other; echo one >'a/b c/one'; head -c 3M /dev/urandom >a/big; echo two >other/two
		echo odd >"$(printf 'a/odd\377')"; ln -s /etc a/etc; ln -s ../other a/near; mkfifo a/fifo
		chown -Rh 12:34 a; chmod 2750 a; chmod 4710 'a/b c/one'; touch -d 2020-01-02 'a/b c/one' a/big a/odd*`
	n := newNode(t)
	repo := n.newRepository()
	backup, original := n.request(repo, "db", script)
	for name, source := range map[string]volumerpc.FilesRequest{
		"snapshot": {Snapshot: backup.From},
		"backup":   {Repository: repo, BackupID: n.backUp(backup).BackupID},
	} {
		t.Log(name)
		n.checkListing(source)
		n.checkFileRestore(source, original)
		n.checkReplacedFiles(source)
		n.checkRefusedFileRestores(source)
	}
}

func (n *node) checkListing(r volumerpc.FilesRequest) {
	for path, want := range map[string]string{".": "a other ", "a/b c": "a/b c/empty a/b c/one ", "a/etc": "a/etc "} {
		r.Path = path
		list, err := n.ListFiles(n.ctx, r)
		n.ok(err)
		got := ""
		for _, f := range list.Files {
			got += f.Path + " "
		}
		if got != want {
			n.t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	for _, r.Path = range []string{"a/etc/passwd", "a/near/two"} {
		_, err := n.ListFiles(n.ctx, r)
		n.fails(err, errdefs.IsNotFound, "has no file or directory")
	}
	r.Path = "a/etc/passwd"
	n.fails(n.ReadFiles(n.ctx, r, io.Discard), errdefs.IsInvalidArgument, "is a symbolic link")
	r.Path = "../data"
	n.fails(n.ReadFiles(n.ctx, r, io.Discard), errdefs.IsInvalidArgument, "inside the volume")
}

func (n *node) checkFileRestore(r volumerpc.FilesRequest, original string) {
	const describe = `find a ! -type p -printf '%p %y %m %U:%G %l\n' | sort; find a -type f -printf '%p %TF ' -exec md5sum {} \; | sort`
	var data string
	r.Into, data = n.active(directory)
	restore := func(path string) error {
		r.Path = path
		_, err := n.RestoreFiles(n.ctx, r, nil)
		return err
	}
	n.ok(restore("a/b c/one"))
	n.want(data, `find . -mindepth 1 -printf '%p %m %U,'`, "./a 2750 12,./a/b c 755 12,./a/b c/one 4710 12,")
	n.fails(restore("a/missing"), errdefs.IsNotFound, "has no file or directory")

	n.sh(data, "echo good >a/big")
	ctx, cancel := context.WithCancel(n.ctx)
	defer cancel()
	r.Path = "a/big"
	_, err := n.RestoreFiles(ctx, r, func(p volumespec.Progress) {
		if p.Bytes > 1<<20 {
			cancel()
		}
	})
	n.fails(err, func(err error) bool { return errors.Is(err, context.Canceled) }, "")
	n.want(data, "cat a/big; ls -A a", "good\nb c\nbig")

	n.sh(data, "chown -R 0:0 a; chmod -R 700 a")
	n.ok(restore("a/b c"))
	n.want(data, "stat -c '%a %u' a 'a/b c'", "2700 0\n755 12")

	n.sh(data, "echo newer >newer")
	n.ok(restore("a"))
	n.want(data, describe, n.sh(original, describe))
	n.want(data, "ls -A", "a\nnewer")

	outside := n.t.TempDir()
	n.sh(data, "ln -s "+outside+" other")
	n.fails(restore("."), errdefs.IsConflict, `"other" was a directory, and is a symbolic link`)
	n.want(outside, "ls -A", "")
}

func (n *node) checkReplacedFiles(r volumerpc.FilesRequest) {
	var data string
	r.Into, data = n.active(directory)
	r.Trash = n.location(directory)
	r.Path = "."
	restore := func(wantTrash bool) {
		n.t.Helper()
		result, err := n.RestoreFiles(n.ctx, r, nil)
		n.ok(err)
		if seen, _ := n.observe(r.Trash); result.Trashed != wantTrash || seen.Exists != wantTrash {
			n.t.Fatalf("the result is %+v, and the trash %+v", result, seen)
		}
	}
	restore(false)
	restore(false)

	const sameSizeAndTime = `echo uno >'a/b c/one'; touch -d 2020-01-02 'a/b c/one'`
	n.sh(data, sameSizeAndTime+"; echo newer >a/big; ln -sfn /root a/etc; rm other/two; ln -s ../a/big other/two")
	restore(true)
	restore(true) // as a new leader repeats the call
	n.sh(data, "echo newest >a/big")
	restore(true)
	trash := n.data(r.Trash)
	n.want(trash, `find . ! -type d -printf '%p %l\n' | LC_ALL=C sort | xargs`, "./a/b c/one ./a/big ./a/big.~2~ ./a/etc /root ./other/two ../a/big")
	n.want(trash, `cat 'a/b c/one' a/big*; stat -c '%a %u' a 'a/b c/one'`, "uno\nnewer\nnewest\n2750 12\n4710 12")
	n.want(data, "cat 'a/b c/one' other/two; stat -c %s a/big", "one\ntwo\n3145728")
}

func (n *node) checkRefusedFileRestores(r volumerpc.FilesRequest) {
	const describe = `find . -mindepth 1 -printf '%p %y %s %U\n' | sort`
	onDisk := func(size string) volumespec.Storage {
		return volumespec.Storage{Driver: volumespec.Directory, Path: n.tmpfs(size)}
	}
	small, tight := onDisk("2m"), onDisk("5m")
	for _, c := range []struct {
		volume, trash      volumespec.Storage
		script, path, want string
	}{
		{small, directory, "", "a", "for the files: 3."},
		{directory, small, "mkdir a; head -c 3M /dev/zero >a/big", "a", "for the files that go to the trash: 3MiB needed"},
		{tight, tight, "mkdir a; head -c 1500K /dev/zero >a/big", "a/big", "for the files and those that they replace"},
		{directory, directory, "mkdir rel; echo live >rel/big; ln -s rel a", "a/big", `"a" was a directory, and is a symbolic link`},
		{directory, directory, "mkdir a rel; echo live >a/big; ln -s ../rel a/'b c'", "a", `"a/b c" was a directory, and is a symbolic link`},
		{directory, directory, "mkdir -p other/two", ".", `"other/two" was a file, and is a directory`},
	} {
		var data string
		r.Into, data = n.active(c.volume)
		r.Trash = n.location(c.trash)
		r.Path = c.path
		before := n.sh(data, c.script+"\n"+describe)
		_, err := n.RestoreFiles(n.ctx, r, nil)
		n.fails(err, func(err error) bool { return errdefs.IsFailedPrecondition(err) || errdefs.IsConflict(err) }, c.want)
		n.want(data, describe, before)
	}
}
