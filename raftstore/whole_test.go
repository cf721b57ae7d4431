package raftstore

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

func TestBoltFileThatIsCutShortIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), boltFile)
	store, err := openBolt(path, false)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(50) {
		if err := store.StoreLog(&raft.Log{Index: i + 1, Data: make([]byte, 3000)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := checkWhole(path, false); err != nil {
		t.Fatalf("a whole file: %v", err)
	}
	used := len(bytes.TrimRight(whole, "\x00")) // bolt preallocates, so even half of the file can be unused
	for _, size := range []int{used - 1, used / 2, 3 * os.Getpagesize(), 2*os.Getpagesize() - 1} {
		if err := os.WriteFile(path, whole[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		if store, err := openBolt(path, false); !errdefs.IsDataLoss(err) {
			t.Errorf("%d of %d bytes: %v, want data loss", size, len(whole), err)
			if err == nil {
				store.Close()
			}
		}
		if info, err := os.Stat(path); err != nil || info.Size() != int64(size) {
			t.Errorf("the file was touched: %v, %v", info, err)
		}
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if store, err = openBolt(path, false); err != nil {
		t.Fatal(err)
	}
	if last, err := store.LastIndex(); err != nil || last != 50 {
		t.Errorf("last index %d, %v", last, err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestBoltFileWithAnotherPageSize(t *testing.T) {
	for _, size := range []int{4 << 10, 16 << 10, 64 << 10} {
		cfg := Config{Dir: memoryDir(t), Key: testKey()}
		options := boltOptions(filepath.Join(cfg.Dir, boltFile))
		options.BoltOptions.PageSize = size
		store, err := raftboltdb.New(options)
		must(t, err)
		must(t, store.Close())
		if _, err := served(cfg); err != nil {
			t.Errorf("page size %d: %v", size, err)
		}
	}
}

func TestRecoverAcceptsOneDamagedMetaPage(t *testing.T) {
	t.Parallel()
	cfg := agedManager(t)
	intact := readFiles(t, cfg.Dir)
	for _, pages := range [][]int{{0}, {1}, {0, 1}} {
		files := maps.Clone(intact)
		files[boltFile] = bytes.Clone(files[boltFile])
		for _, page := range pages {
			clear(files[boltFile][page*os.Getpagesize():][:512])
		}
		writeFiles(t, cfg.Dir, files)
		if _, err := served(cfg); !errdefs.IsDataLoss(err) {
			t.Errorf("pages %v: open = %v", pages, err)
		}
		err := Recover(cfg, put("recovered"))
		if len(pages) == 2 {
			if !errdefs.IsDataLoss(err) {
				t.Errorf("both pages: Recover = %v", err)
			}
			continue
		}
		must(t, err)
		got, err := served(cfg)
		must(t, err)
		if n := counted(got.view); n < 4 {
			t.Errorf("pages %v: %d of 5 writes are left; only the last may be lost", pages, n)
		}
	}
}
