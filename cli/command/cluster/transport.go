package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"shoal/api"
	"shoal/api/client"
	"shoal/cli/command"
	"shoal/internal/backoff"
)

// switchWait is how long `shoal update --encrypt` waits for the nodes.
const switchWait = 90 * time.Second

// transportFlags say how container traffic travels between nodes.
type transportFlags struct {
	encrypt         string
	tunnelPort, mtu int64
}

func (t *transportFlags) add(f *command.Flags, encryptDefault string) {
	f.Choice(&t.encrypt, "encrypt", "Traffic between nodes to encrypt, besides encrypted networks", api.EncryptAll, api.EncryptNone).Def(encryptDefault)
	f.Add(&command.Integer{P: &t.tunnelPort, Min: 1024, Max: 65535}, "port", "tunnel-port", "UDP port for encrypted traffic (1024 to 65535)").Def("7947")
	f.Add(&command.Integer{P: &t.mtu, Min: 0, Max: 9216}, "bytes", "mtu", "Largest packet between nodes (1280 to 9216; 0 = that of each node's link)").Def("0")
}

func (t *transportFlags) settings(f *command.Flags) (sent api.Transport) {
	if f.Changed("encrypt") {
		sent.Encrypt = &t.encrypt
	}
	if f.Changed("tunnel-port") {
		sent.TunnelPort = new(int(t.tunnelPort))
	}
	if f.Changed("mtu") {
		sent.MTU = new(int(t.mtu))
	}
	return sent
}

// usualSwitchTime is how long a switch of the encryption takes without a message.
const usualSwitchTime = 15 * time.Second

// awaitEncryption returns when the nodes follow the setting for encryption.
func awaitEncryption(ctx context.Context, s *command.Shell, apiClient *client.Client) error {
	explain := sync.OnceFunc(func() {
		fmt.Fprintln(s.Err, "Waiting until all nodes respond and the tunnel works between them; 'shoal problems' names a closed port within a minute")
	})
	for began := time.Now(); time.Since(began) < switchWait; {
		if time.Since(began) > usualSwitchTime {
			explain()
		}
		stored, err := apiClient.InspectSwarm(ctx)
		if err != nil || !stored.SwitchingEncryption {
			return err
		}
		if err := backoff.Pause(ctx, 500*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("the setting is stored, but the switch has not finished after %s; it continues once every node "+
		"responds and its tunnel works: 'shoal problems' names the node and the port", switchWait)
}

// reportEncryption tells the user of a new or finalized cluster whether its traffic is encrypted.
func reportEncryption(ctx context.Context, s *command.Shell, apiClient *client.Client) error {
	stored, err := apiClient.InspectSwarm(ctx)
	if err != nil {
		return err
	}
	switch {
	case stored.Spec.Encrypt == nil:
	case stored.SwitchingEncryption:
		fmt.Fprintln(s.Out, "Nodes start to encrypt their traffic once the tunnel works between them; 'shoal problems' names a closed port.")
	default:
		fmt.Fprintln(s.Out, "All traffic between nodes is encrypted.")
	}
	return nil
}
