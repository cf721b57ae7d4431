//go:build docker

package volume

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumerpc"
	"shoal/api/volumespec"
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

	n.sh(data, "echo newer >newer")
	n.ok(restore("a"))
	n.want(data, describe, n.sh(original, describe))
	n.want(data, "ls -A", "a\nnewer")

	outside := n.t.TempDir()
	n.sh(data, "ln -s "+outside+" other")
	n.fails(restore("."), func(err error) bool { return err != nil }, "escapes")
	n.want(outside, "ls -A", "")
}
