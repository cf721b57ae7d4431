package source

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp/armor"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/provenance"
	"sigs.k8s.io/yaml"
)

const exportSecretKeyHint = "export one with 'gpg --export-secret-keys KEY > secret.gpg' and pass it with --keyring"

// Signer signs chart archives.
type Signer struct{ signatory *provenance.Signatory }

// NewSigner selects a secret key by a part of its user ID, or by its key ID or fingerprint.
// It calls passphrase if the key is encrypted.
func NewSigner(keyring, key string, passphrase func(userID string) ([]byte, error)) (*Signer, error) {
	keyring = cmp.Or(keyring, defaultKeyring())
	s, err := provenance.NewFromKeyring(keyring, key)
	if err != nil {
		return nil, fmt.Errorf("read the signing key from %s: %w; %s", keyring, err, exportSecretKeyHint)
	}
	const shortKeyID = 8
	suffix := strings.TrimPrefix(strings.ToUpper(key), "0X")
	for _, e := range s.KeyRing {
		if s.Entity == nil && len(suffix) >= shortKeyID && strings.HasSuffix(fmt.Sprintf("%X", e.PrimaryKey.Fingerprint), suffix) {
			s.Entity = e
		}
	}
	if s.Entity == nil || s.Entity.PrivateKey == nil {
		return nil, fmt.Errorf("keyring %s has no secret key for %q; %s", keyring, key, exportSecretKeyHint)
	}
	// Helm signs with Entity.PrivateKey, but the primary key may be for certification only.
	signing, ok := s.Entity.SigningKey(time.Now())
	if !ok || signing.PrivateKey == nil || signing.PrivateKey.Dummy() {
		return nil, fmt.Errorf("key %q cannot sign: it is expired or revoked, or its secret part is not in %s", key, keyring)
	}
	s.Entity.PrivateKey = signing.PrivateKey
	if err := s.DecryptKey(passphrase); err != nil {
		if _, ok := errors.AsType[pgperrors.StructuralError](err); ok {
			return nil, fmt.Errorf("unlock key %q: wrong passphrase", key)
		}
		return nil, fmt.Errorf("unlock key %q: %w", key, err)
	}
	return &Signer{s}, nil
}

func (s *Signer) sign(a *archive, metadata *helmchart.Metadata) ([]byte, error) {
	header, err := yaml.Marshal(metadata)
	if err != nil {
		return nil, err
	}
	signed, err := s.signatory.ClearSign(a.data, a.name, header)
	if err != nil {
		return nil, fmt.Errorf("sign %s: %w", a.name, err)
	}
	return withArmorChecksum(signed)
}

// withArmorChecksum encodes the signature of a signed message again, with the optional
// checksum line. Without it, GnuPG 2.2 rejects signatures whose base64 has no padding.
func withArmorChecksum(signed string) ([]byte, error) {
	start := strings.LastIndex(signed, "\n-----BEGIN ") + 1
	signature, err := armor.Decode(strings.NewReader(signed[start:]))
	if err != nil {
		return nil, err
	}
	out := bytes.NewBufferString(signed[:start])
	w, err := armor.EncodeWithChecksumOption(out, signature.Type, signature.Header, true)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(w, signature.Body)
	err = errors.Join(err, w.Close())
	return append(out.Bytes(), '\n'), err
}

// defaultKeyring returns the file in which GnuPG keeps public keys.
func defaultKeyring() string {
	home, _ := os.UserHomeDir() // without one, the error names the relative path
	dir := cmp.Or(os.Getenv("GNUPGHOME"), filepath.Join(home, ".gnupg"))
	legacy := filepath.Join(dir, "pubring.gpg")
	if _, err := os.Stat(legacy); err == nil {
		return legacy
	}
	return filepath.Join(dir, "pubring.kbx")
}

// Verify checks the signature of a chart archive, or of the chart in a bundle, and prints the signer.
func Verify(path string, o Options) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errDirectoryUnsigned(path)
	}
	o.Verify = true
	l, err := locateFile(path, o)
	if err != nil {
		return err
	}
	l.Close()
	return nil
}

func errDirectoryUnsigned(dir string) error {
	return fmt.Errorf("cannot verify %s: only archives are signed; create one with 'shoal app package --sign'", dir)
}

func (a *archive) verifyIfRequired(o Options) error {
	if !o.Verify {
		return nil
	}
	if a.provenance == nil {
		return fmt.Errorf("verify %s: the chart is not signed: %s is missing", a.name, a.name+provenanceSuffix)
	}
	const exportHint = "export the signer's key with 'gpg --export KEY > keys.gpg' and pass it with --keyring"
	keyring := cmp.Or(o.Keyring, defaultKeyring())
	s, err := provenance.NewFromKeyring(keyring, "")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("keyring %s does not exist; %s", keyring, exportHint)
	} else if err != nil {
		return fmt.Errorf("read keyring %s: %w; %s", keyring, err, exportHint)
	}
	result, err := s.Verify(a.data, a.provenance, a.name)
	if errors.Is(err, pgperrors.ErrUnknownIssuer) {
		return fmt.Errorf("verify %s: it is signed by a key that is not in %s; %s", a.name, keyring, exportHint)
	} else if err != nil {
		return fmt.Errorf("verify %s: %w", a.name, err)
	}
	for _, userID := range slices.Sorted(maps.Keys(result.SignedBy.Identities)) {
		o.printf("Signed by: %s", userID)
	}
	o.printf("Key fingerprint: %X\nChart digest: %s", result.SignedBy.PrimaryKey.Fingerprint, result.FileHash)
	return nil
}
