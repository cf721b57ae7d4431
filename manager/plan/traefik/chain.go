package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/api/ingress"
)

// maxMiddlewares of a router also ends a chain that contains itself.
const maxMiddlewares = 50

// chain applies the middlewares of a router, in their order.
type chain struct {
	*translator
	*candidate
	count    int
	stripped []string // prefixes, if stripprefix is the first to change the path
}

func (c *chain) applyAll(references []string) error {
	for _, reference := range references {
		c.count++
		if c.count > maxMiddlewares {
			return fmt.Errorf("it has more than %d middlewares", maxMiddlewares)
		}
		name, provider := splitProvider(reference)
		var err error
		switch labels, isDefined := c.middlewares[name]; {
		case provider != "":
			err = c.use(name)
		case isDefined:
			err = c.apply(labels)
		default: // shared options of that name may be something else
			err = fmt.Errorf("no service of the stack defines it; for shared options, write %.60s@file", name)
		}
		if err != nil {
			return fmt.Errorf("middleware %.60s: %w", name, err)
		}
	}
	return nil
}

// use applies shared options at their place in the chain. Those that do not exist refuse the route later.
func (c *chain) use(name string) error {
	c.Use = append(c.Use, name)
	shared, _ := ingress.FindShared(c.Shared, name)
	return c.add(shared)
}

// add applies the options of the next middleware.
func (c *chain) add(next ingress.Route) (err error) {
	if err := c.checkOrder(next); err != nil {
		return err
	}
	// The same rewrite may apply twice, which With would take for a repetition.
	c.RewritePatterns = append(c.RewritePatterns, next.RewritePatterns...)
	next.RewritePatterns = nil
	c.SetHeaders = slices.DeleteFunc(c.SetHeaders, func(earlier ingress.Header) bool {
		return slices.ContainsFunc(next.SetHeaders, func(later ingress.Header) bool { return strings.EqualFold(later.Name, earlier.Name) })
	})
	c.tightenLimits(next)
	c.Route, err = c.With(next)
	return err
}

// tightenLimits keeps the lower of two limits, because a request must pass both middlewares.
func (c *chain) tightenLimits(next ingress.Route) {
	if c.MaxBody > 0 && next.MaxBody > 0 {
		c.MaxBody = min(c.MaxBody, next.MaxBody)
	}
	if c.RateLimit.Requests == 0 || next.RateLimit.Requests == 0 {
		return
	}
	interval := func(r ingress.Rate) time.Duration { return r.Period / time.Duration(r.Requests) }
	c.Burst = min(cmp.Or(c.Burst, c.RateLimit.Requests), cmp.Or(next.Burst, next.RateLimit.Requests))
	if interval(next.RateLimit) > interval(c.RateLimit) {
		c.RateLimit = next.RateLimit
	}
}

// checkOrder refuses a middleware that would see a changed request in Traefik. A proxy changes requests last.
func (c *chain) checkOrder(next ingress.Route) error {
	hasNewPath := len(c.RewritePatterns) > 0
	hasNewHeaders := slices.ContainsFunc(c.SetHeaders, func(h ingress.Header) bool { return !strings.EqualFold(h.Name, "X-Forwarded-Proto") })
	switch {
	case next.ForwardAuth.Service != "" && (hasNewPath || hasNewHeaders):
		return errors.New("put it before the middlewares that change the request")
	case len(next.RedirectPatterns) > 0 && hasNewPath:
		return errors.New("put it before the middlewares that change the path")
	}
	return nil
}
