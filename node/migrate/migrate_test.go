package migrate

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/net/pki"
	"shoal/node/statedir"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeIdentity writes a certificate, and a private key that is unencrypted if dataKey is nil.
func writeIdentity(t *testing.T, dir statedir.Dir, dataKey []byte) {
	root, err := pki.NewRoot(time.Now())
	check(t, err)
	key, csr, err := pki.NewKeyAndCSR()
	check(t, err)
	cert, err := root.Sign(csr, pki.Identity{NodeID: "n1", Role: pki.RoleWorker, ClusterID: "c1"}, time.Hour, time.Now())
	check(t, err)
	check(t, os.MkdirAll(dir.CertDir(), 0o700))
	_, err = pki.NewCredential(dir.CertDir(), dataKey, key, cert, root.CertPEM)
	check(t, err)
}

func files(t *testing.T, dir statedir.Dir) map[string]string {
	found := map[string]string{}
	check(t, filepath.WalkDir(string(dir), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		found[path] = string(data)
		return err
	}))
	return found
}

func wantNoChange(t *testing.T, dir statedir.Dir) {
	t.Helper()
	before := files(t, dir)
	check(t, Run(dir))
	if !maps.Equal(before, files(t, dir)) {
		t.Error("files have changed")
	}
}

func TestOldKeysAreConverted(t *testing.T) {
	one, two := pki.NewDataKey(), append(pki.NewDataKey(), pki.NewDataKey()...)
	bare := func(key []byte) func(statedir.Dir) error {
		return func(d statedir.Dir) error { return os.WriteFile(d.DataKey(), key, 0o600) }
	}
	for name, c := range map[string]struct {
		key   []byte
		write func(statedir.Dir) error
	}{
		"bare data key":                 {one, bare(one)},
		"bare data keys of a rotation":  {two, bare(two)},
		"interrupted between the steps": {one, func(d statedir.Dir) error { return statedir.WriteDataKey(d.DataKey(), one, nil) }},
		"interrupted after the copy": {one, func(d statedir.Dir) error {
			check(t, statedir.WriteDataKey(d.DataKey(), one, nil))
			return bare(one)(d)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := statedir.Dir(t.TempDir())
			identities := []statedir.Dir{dir, dir.Earlier()}
			for _, d := range identities {
				writeIdentity(t, d, nil)
				check(t, c.write(d))
			}
			check(t, Run(dir))
			for _, d := range identities {
				stored := files(t, d)
				if stored[d.DataKey()] != "shoal-key/1\n"+string(c.key) {
					t.Errorf("%s is not the header and the same key", d.DataKey())
				}
				if !bytes.HasPrefix([]byte(stored[pki.KeyPath(d.CertDir())]), []byte("-----BEGIN SEALED PRIVATE KEY")) {
					t.Errorf("the private key in %s is not encrypted", d)
				}
				_, err := pki.LoadCredential(d.CertDir(), c.key)
				check(t, err)
			}
			wantNoChange(t, dir)
		})
	}
}

func TestOtherDirectoriesStayAsTheyAre(t *testing.T) {
	key := pki.NewDataKey()
	for name, prepare := range map[string]func(statedir.Dir){
		"empty": func(statedir.Dir) {},
		"locked": func(d statedir.Dir) {
			writeIdentity(t, d, key)
			check(t, statedir.WriteDataKey(d.DataKey(), key, pki.NewDataKey()))
		},
		"missing data key": func(d statedir.Dir) { writeIdentity(t, d, nil) },
		"truncated data key": func(d statedir.Dir) {
			writeIdentity(t, d, nil)
			check(t, os.WriteFile(d.DataKey(), append([]byte("shoal-key/1\n"), key...)[:pki.DataKeySize], 0o600))
		},
		"damaged node key": func(d statedir.Dir) {
			writeIdentity(t, d, key)
			check(t, statedir.WriteDataKey(d.DataKey(), key, nil))
			check(t, os.Truncate(pki.KeyPath(d.CertDir()), 40))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := statedir.Dir(t.TempDir())
			prepare(dir)
			wantNoChange(t, dir)
		})
	}
}
