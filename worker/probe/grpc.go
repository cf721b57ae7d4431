package probe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"shoal/api/runspec"
)

const (
	healthMethod = "/grpc.health.v1.Health/Check"
	// frameHeader is the length of the compression flag and the size that precede a message.
	frameHeader = 5
	// The protobuf tags of field 1 in the request and the response.
	serviceTag, statusTag = 0x0a, 0x08
)

// checkGRPC calls the standard health service over HTTP/2 without TLS.
func checkGRPC(ctx context.Context, network Network, p *runspec.GRPCProbe) error {
	host, err := network.Host()
	if err != nil {
		return err
	}
	conn, err := network.Dial(ctx, p.Port)
	if err != nil {
		return err
	}
	defer conn.Close()
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	target := "http://" + net.JoinHostPort(host, strconv.Itoa(int(p.Port))) + healthMethod
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(healthRequest(p.Service)))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {userAgent}}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return failure(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return failure(err)
	}
	if err := callStatus(resp); err != nil {
		return err
	}
	return servingStatus(body)
}

// healthRequest returns a framed HealthCheckRequest.
func healthRequest(service string) []byte {
	message := append(binary.AppendUvarint([]byte{serviceTag}, uint64(len(service))), service...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...) //nolint:gosec // validated length
}

// callStatus checks the gRPC status, which is a header if the response has no message.
func callStatus(resp *http.Response) error {
	const notFound, unimplemented = 5, 12
	code, err := strconv.Atoi(cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status")))
	switch {
	case err != nil:
		return Failure(fmt.Sprintf("not a gRPC response (HTTP status %d)", resp.StatusCode))
	case code == notFound:
		return Failure("unknown service")
	case code == unimplemented:
		return Failure("the server does not implement grpc.health.v1.Health")
	case code != 0:
		return Failure("status code " + strconv.Itoa(code))
	}
	return nil
}

// servingStatus checks a framed HealthCheckResponse. Its only field is omitted if it is UNKNOWN.
func servingStatus(frame []byte) error {
	const serving, notServing = 1, 2
	if len(frame) < frameHeader || frame[0] != 0 {
		return Failure("invalid response")
	}
	switch message := frame[frameHeader:]; {
	case bytes.HasPrefix(message, []byte{statusTag, serving}):
		return nil
	case bytes.HasPrefix(message, []byte{statusTag, notServing}):
		return Failure("NOT_SERVING")
	default:
		return Failure("UNKNOWN")
	}
}
