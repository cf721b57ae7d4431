package proxy

import (
	"crypto/sha256"
	"net/http"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/bcrypt"

	"shoal/api/ingress"
	"shoal/internal/limit"
)

const (
	maxWrongPasswords = 30 // per minute, client and secret
	maxPasswordQueue  = 256
	maxPasswordWait   = 10 * time.Second
)

// userFile is a parsed htpasswd file.
type userFile struct {
	text     []byte
	err      error
	hashes   map[string][]byte
	decoy    []byte   // is checked for unknown users, so that they take as long
	verified sync.Map // by user, the salted SHA-256 of the last correct password
	failures *limit.Failures
}

func newUserFile(text []byte) *userFile {
	f := &userFile{text: text, failures: limit.NewFailures(maxWrongPasswords, 0)}
	f.hashes, f.err = ingress.ParseUsers(text)
	for _, hash := range f.hashes {
		f.decoy = hash
	}
	return f
}

// passwordChecker limits bcrypt to half of the CPUs.
type passwordChecker struct {
	slots  chan struct{}
	queued atomic.Int32
}

func newPasswordChecker() *passwordChecker {
	return &passwordChecker{slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
}

// checkPassword reports whether the request has a valid password, and otherwise responds.
func (x *exchange) checkPassword() bool {
	status := x.proxy.passwords.check(x.route.users, x.in, x.client)
	if status == http.StatusUnauthorized {
		x.w.Header().Set("WWW-Authenticate", `Basic realm="Restricted", charset="UTF-8"`)
	}
	if status != http.StatusOK {
		x.refuse(status)
	}
	return status == http.StatusOK
}

// check returns 200, or the status with which to refuse the request.
func (c *passwordChecker) check(f *userFile, req *http.Request, client netip.Addr) (status int) {
	user, password, given := req.BasicAuth()
	switch {
	case f.err != nil:
		return http.StatusServiceUnavailable
	case !given:
		return http.StatusUnauthorized
	}
	hash, known := f.hashes[user]
	if !known {
		hash = f.decoy
	}
	digest := sha256.Sum256(append([]byte(password), hash...))
	status = f.cached(user, digest, client)
	if status != 0 {
		return status
	}
	defer func() {
		if status != http.StatusOK { // also without a slot: the client has learned that the password is not the cached one
			f.failures.Count(client, time.Now())
		}
	}()
	acquired := c.acquire(req)
	if !acquired {
		return http.StatusTooManyRequests
	}
	defer func() { <-c.slots }()
	status = f.cached(user, digest, client) // browsers send many requests at once
	if status != 0 {
		return status
	}
	if bcrypt.CompareHashAndPassword(hash, []byte(password)) != nil || !known {
		return http.StatusUnauthorized
	}
	f.verified.Store(user, digest)
	return http.StatusOK
}

// cached returns 0 if bcrypt has to decide. The limit comes first, or the cache would check guesses at full speed.
func (f *userFile) cached(user string, digest [sha256.Size]byte, client netip.Addr) int {
	if f.failures.UsedUp(client, time.Now()) {
		return http.StatusTooManyRequests
	}
	if last, _ := f.verified.Load(user); last == digest {
		return http.StatusOK
	}
	return 0
}

func (c *passwordChecker) acquire(req *http.Request) bool {
	queued := c.queued.Add(1)
	defer c.queued.Add(-1)
	if queued > maxPasswordQueue {
		return false
	}
	select {
	case c.slots <- struct{}{}:
		return true
	case <-req.Context().Done():
	case <-time.After(maxPasswordWait):
	}
	return false
}
