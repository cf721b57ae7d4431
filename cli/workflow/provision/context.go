package provision

import (
	"context"
	"fmt"
)

func (f *formation) checkContextName() error {
	var addresses []string
	for _, h := range f.named {
		addresses = append(addresses, h.session.URL())
	}
	return f.shell.CheckContextName(addresses)
}

// storeContext makes the new cluster the current context. It logs in as later commands will: without sudo.
func (f *formation) storeContext(ctx context.Context, address string) error {
	loginErr := f.shell.LoginOverSSH(ctx, address)
	if loginErr == nil {
		return nil
	}
	if err := f.shell.SetDefault(address); err != nil {
		return fmt.Errorf("store the default cluster: %w", err)
	}
	f.warn("the default cluster is now %s, but commands cannot use it yet: %v", address, loginErr)
	return nil
}
