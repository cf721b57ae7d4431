package engineproxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"

	"shoal/manager/remote/relay"
)

// Door returns the handler for relayed requests. owns selects the containers that they may reach.
func (e *Proxy) Door(owns func(labels map[string]string) bool, log *slog.Logger) http.Handler {
	return &relay.Door{Engine: containerView{e}, Version: e.APIVersion, Owns: owns, Dial: dialInside, Log: log}
}

// dialInside connects to a port as a process does that asks for localhost, or
// for its own address: what listens only inside is reached too.
func dialInside(ctx context.Context, pid int, port uint16) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		// A thread that cannot come back is not given back: it ends with this
		// goroutine, which stays locked to it.
		runtime.LockOSThread()
		var back func() error
		if back, err = enter(pid); err != nil {
			return
		}
		conn, err = dialAny(ctx, port)
		if back() == nil {
			runtime.UnlockOSThread()
		}
	}()
	<-done
	return conn, err
}

// enter moves the calling thread into the network of a process.
func enter(pid int) (back func() error, err error) {
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	other, err := os.Open("/proc/" + strconv.Itoa(pid) + "/ns/net")
	if err != nil {
		own.Close()
		return nil, fmt.Errorf("the container has exited: %w", err)
	}
	defer other.Close()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		own.Close()
		return nil, fmt.Errorf("enter the container's network namespace: %w", err)
	}
	return func() error {
		defer own.Close()
		return unix.Setns(int(own.Fd()), unix.CLONE_NEWNET)
	}, nil
}

// dialAny tries localhost, then the addresses that are there. The calling thread
// decides in which network, so nothing here may be done by another one: each
// address is a literal, tried by itself.
func dialAny(ctx context.Context, port uint16) (net.Conn, error) {
	hosts := []string{"127.0.0.1", "::1"}
	addrs, err := net.InterfaceAddrs()
	for _, a := range addrs {
		if ip, _, err := net.ParseCIDR(a.String()); err == nil && ip.IsGlobalUnicast() {
			hosts = append(hosts, ip.String())
		}
	}
	for _, host := range hosts {
		conn, failed := (&net.Dialer{}).DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
		if failed == nil {
			return conn, nil
		}
		err = errors.Join(err, failed)
	}
	return nil, err
}
