package certificate

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"shoal/api/ingress"
	"shoal/raftstore/state"
)

const (
	orderTimeout = 5 * time.Minute
	pollInterval = 500 * time.Millisecond
)

// order opens or resumes an order, and stores its certificate.
func (a *attempt) order(ctx context.Context) error {
	if err := a.pace.Wait(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	account, err := a.register(ctx)
	if err != nil {
		return err
	}
	url, key := a.cert.Order.URL, a.cert.Order.Key
	if url == "" {
		url, key, err = a.open(ctx, account)
		if err != nil {
			return err
		}
	}
	order, err := a.complete(ctx, account, url, key)
	if err != nil {
		return err
	}
	chains, err := a.client.GetCertificateChain(ctx, account, order.Certificate)
	if len(chains) == 0 {
		return cmp.Or(err, errors.New("the authority returned no certificate"))
	}
	return a.update(ctx, func(c *state.Certificate) error {
		resetOrder(c, a.account)
		return install(c, chains[0].ChainPEM, key, a.settings.ACMEDirectory, time.Now())
	})
}

// register returns the account of the cluster's key, which the authority creates if there is none.
func (a *attempt) register(ctx context.Context) (acme.Account, error) {
	key, err := parseKey(a.issuer.AccountKey)
	if err != nil {
		return acme.Account{}, err
	}
	a.registering.Lock()
	defer a.registering.Unlock()
	contact := contacts(a.settings)
	account, err := a.client.NewAccount(ctx, acme.Account{PrivateKey: key, Contact: contact, TermsOfServiceAgreed: true})
	if err == nil && len(account.Contact) > 0 && len(contact) > 0 && account.Contact[0] != contact[0] {
		_, err = a.client.UpdateAccount(ctx, acme.Account{PrivateKey: key, Contact: contact, Location: account.Location})
	}
	return account, err
}

// open creates an order, and stores it with its key before anything can be issued.
func (a *attempt) open(ctx context.Context, account acme.Account) (url string, key []byte, err error) {
	_, key, err = newKey()
	if err != nil {
		return "", nil, err
	}
	request := acme.Order{Identifiers: []acme.Identifier{{Type: "dns", Value: a.cert.Host}}, Replaces: a.replaces(ctx)}
	order, err := a.client.NewOrder(ctx, account, request)
	if request.Replaces != "" && mayRefuseReplaces(err, a.cert.Order.Failures) {
		request.Replaces = "" // an order that was lost, for example in a restore, may have replaced it
		order, err = a.client.NewOrder(ctx, account, request)
	}
	if err != nil {
		return "", nil, err
	}
	return order.Location, key, a.update(ctx, func(c *state.Certificate) error {
		c.Order.URL, c.Order.Key, c.Order.Failures = order.Location, key, 0
		return nil
	})
}

// replaces identifies the certificate that is being renewed, which exempts the order from rate limits.
func (a *attempt) replaces(ctx context.Context) string {
	directory, errDirectory := a.client.GetDirectory(ctx)
	pair, err := ingress.ParseCertificate(a.cert.PEM)
	if errDirectory != nil || err != nil || directory.RenewalInfo == "" || a.cert.Directory != a.settings.ACMEDirectory {
		return ""
	}
	id, err := acme.ARIUniqueIdentifier(pair.Leaf)
	if err != nil {
		return ""
	}
	return id
}

// complete takes an order from any status to valid.
func (a *attempt) complete(ctx context.Context, account acme.Account, url string, key []byte) (acme.Order, error) {
	for {
		order, err := a.client.GetOrder(ctx, account, acme.Order{Location: url})
		if err != nil {
			return order, err
		}
		switch order.Status {
		case acme.StatusValid, acme.StatusProcessing:
		case acme.StatusPending:
			err = a.authorize(ctx, account, order)
		case acme.StatusReady:
			order, err = a.finalize(ctx, account, order, key)
		default:
			err = *cmp.Or(order.Error, &acme.Problem{Type: order.Status, Detail: "the order has failed or expired"})
		}
		if err != nil || order.Status == acme.StatusValid {
			return order, err
		}
		select {
		case <-ctx.Done():
			return order, ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

// authorize has the authority validate the host.
func (a *attempt) authorize(ctx context.Context, account acme.Account, order acme.Order) error {
	for _, url := range order.Authorizations {
		authz, err := a.client.GetAuthorization(ctx, account, url)
		if err != nil {
			return err
		}
		if authz.Status == acme.StatusPending {
			if err := a.initiate(ctx, account, authz); err != nil {
				return err
			}
		}
		if _, err := a.client.PollAuthorization(ctx, account, authz); err != nil {
			return err
		}
	}
	return nil
}

// initiate starts a challenge unless it is under way. Proxies need no preparation to respond to HTTP-01.
func (a *attempt) initiate(ctx context.Context, account acme.Account, authz acme.Authorization) error {
	kind := acme.ChallengeTypeHTTP01
	if a.usesDNS {
		kind = acme.ChallengeTypeDNS01
	}
	i := slices.IndexFunc(authz.Challenges, func(c acme.Challenge) bool { return c.Type == kind })
	if i < 0 {
		return fmt.Errorf("the authority offers no %s challenge: use tls_secret", strings.ToUpper(kind))
	}
	challenge := authz.Challenges[i]
	if challenge.Status != acme.StatusPending {
		return nil
	}
	if a.usesDNS {
		if err := a.publish(ctx, challenge); err != nil {
			return err
		}
	}
	_, err := a.client.InitiateChallenge(ctx, account, challenge)
	if !isProblem(err, acme.ProblemTypeMalformed) {
		return err
	}
	// The same request from the previous leader may have arrived in the meantime.
	authz, errRead := a.client.GetAuthorization(ctx, account, authz.Location)
	isPending := func(c acme.Challenge) bool { return c.Type == kind && c.Status == acme.StatusPending }
	if slices.ContainsFunc(authz.Challenges, isPending) {
		return err
	}
	return errRead
}

func isProblem(err error, problemType string) bool {
	problem, responded := errors.AsType[acme.Problem](err)
	return responded && problem.Type == problemType
}

func (a *attempt) finalize(ctx context.Context, account acme.Account, order acme.Order, keyPEM []byte) (acme.Order, error) {
	key, err := parseKey(keyPEM)
	if err != nil {
		return order, err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{a.cert.Host}}, key)
	if err != nil {
		return order, err
	}
	finalized, err := a.client.FinalizeOrder(ctx, account, order, csr)
	if !isProblem(err, acme.ProblemTypeOrderNotReady) {
		return finalized, err
	}
	// As in initiate, the previous leader may have done it.
	order, errRead := a.client.GetOrder(ctx, account, acme.Order{Location: order.Location})
	if order.Status == acme.StatusReady {
		return order, err
	}
	return order, errRead
}
