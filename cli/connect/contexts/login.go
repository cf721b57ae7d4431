package contexts

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/credentials"
	"github.com/docker/cli/cli/config/types"
)

// LoginDomain ends the names of tokens in a credential helper. It can never be a registry.
const LoginDomain = ".login.shoal.invalid"

// Login is a token, and the tcp:// addresses that may receive it.
type Login struct {
	Hosts  []string `json:",omitempty"`
	CAFile string   `json:",omitempty"`
	Helper string   `json:",omitempty"` // the credential helper that has the token
	Token  string   `json:",omitempty"` // secret; only without a helper
}

// key names the token in a helper. It depends on the addresses, so the token is not found for others.
func (l Login) key() string {
	return fmt.Sprintf("%.16x%s", sha256.Sum256([]byte(strings.Join(l.Hosts, ","))), LoginDomain)
}

func (s *Store) useHelper(l Login, use func(credentials.Store) error) error {
	file, err := config.Load(s.dir)
	if err != nil {
		return err
	}
	if err := use(credentials.NewNativeStore(file, l.Helper)); err != nil {
		return fmt.Errorf("docker-credential-%s: %w", l.Helper, err)
	}
	return nil
}

// TokenOf returns the token of a login.
func (s *Store) TokenOf(l Login) (token string, err error) {
	if l.Helper == "" {
		return l.Token, nil
	}
	err = s.useHelper(l, func(helper credentials.Store) error {
		found, err := helper.Get(l.key())
		token = found.Password
		if err == nil && token == "" {
			return fmt.Errorf("the token is missing: run 'shoal login %s'", strings.Join(l.Hosts, " "))
		}
		return err
	})
	return token, err
}

// protectToken moves the token into Docker's credential helper, if one is configured.
func (s *Store) protectToken(l *Login) error {
	if l.Token == "" {
		return nil
	}
	file, err := config.Load(s.dir)
	if err != nil || file.CredentialsStore == "" {
		return err
	}
	auth := types.AuthConfig{ServerAddress: l.key(), Username: "shoal", Password: l.Token}
	l.Helper = file.CredentialsStore
	l.Token = ""
	return s.useHelper(*l, func(helper credentials.Store) error { return helper.Store(auth) })
}

func (s *Store) eraseToken(l Login) error {
	if l.Helper == "" {
		return nil
	}
	err := s.useHelper(l, func(helper credentials.Store) error {
		found, err := helper.Get(l.key())
		if err != nil || found.Password == "" {
			return err
		}
		return helper.Erase(l.key())
	})
	if err != nil {
		return fmt.Errorf("remove the stored token: %w; repair the helper, or delete %s", err, Path(s.dir))
	}
	return nil
}
