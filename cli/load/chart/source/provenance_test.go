package source

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// newSigner writes a keyring with a new key, and selects that by its fingerprint.
func newSigner(t *testing.T, keyring string) *Signer {
	t.Helper()
	key, err := openpgp.NewEntity("Release key", "", "", &packet.Config{Algorithm: packet.PubKeyAlgoEdDSA})
	ok(t, err)
	var data bytes.Buffer
	ok(t, key.SerializePrivate(&data, nil))
	ok(t, writeFile(keyring, data.Bytes()))
	signer, err := NewSigner(keyring, fmt.Sprintf("%x", key.PrimaryKey.Fingerprint), nil)
	ok(t, err)
	return signer
}

func TestVerify(t *testing.T) {
	setup(t)
	publish(t, "db", newSigner(t, "keys"), "1.0.0", "1.1.0", "1.2.0")
	publish(t, "db", newSigner(t, "other"), "2.0.0")
	publish(t, "db", nil, "1.2.0")
	ok(t, writeFile("public/db-1.1.0.tgz", []byte(read(t, "public/db-1.1.0.tgz")+"\x00")))
	ok(t, WriteIndex("public", "", "", false))
	url, o := serve(t, publicFiles()), Options{Verify: true, Keyring: "keys"}
	for _, base := range []string{"public", url} {
		ok(t, locateError(t, base+"/db-1.0.0.tgz", o))
		refused(t, locateError(t, base+"/db-1.1.0.tgz", o), "does not match")
		refused(t, locateError(t, base+"/db-1.2.0.tgz", o), "db-1.2.0.tgz.prov is missing")
		refused(t, locateError(t, base+"/db-2.0.0.tgz", o), "a key that is not in keys")
	}
	refused(t, locateError(t, "db", o), "only archives are signed")
	refused(t, Verify("public/db-1.0.0.tgz", Options{}), "gpg --export")
	_, err := NewSigner("keys", "nobody", nil)
	refused(t, err, "gpg --export-secret-keys")

	writeChart(t, "shop", "1.0.0", "name: db, version: 2.x, repository: '"+url+"'")
	refused(t, UpdateDependencies(t.Context(), "shop", o), "a key that is not in keys")
	_, err = Pull(t.Context(), url+"/db-2.0.0.tgz", o, PullOptions{Destination: "out"})
	if _, missing := os.Stat("out"); err == nil || missing == nil {
		t.Errorf("an unverified chart was saved: %v", err)
	}
}

func TestVerifyRefusesAnotherSignedVersion(t *testing.T) {
	setup(t)
	publish(t, "db", newSigner(t, "keys"), "1.0.0")
	ok(t, writeFile("public/index.yaml", []byte("apiVersion: v1\nentries: {db: [{name: db, version: 2.0.0, urls: [db-1.0.0.tgz]}]}")))
	refused(t, locateError(t, "db", Options{Repo: serve(t, publicFiles()), Verify: true, Keyring: "keys"}), "but received db 1.0.0")
}
