package probe

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"shoal/api/runspec"
)

// checkGRPC calls the standard health service over HTTP/2 without TLS.
func checkGRPC(ctx context.Context, network Network, p *runspec.GRPCProbe) error {
	host, err := network.Host()
	if err != nil {
		return err
	}
	conn, err := network.Dial(ctx, p.Port) // not left to gRPC, which reduces the error to text
	if err != nil {
		return err
	}
	defer conn.Close()
	client, err := grpc.NewClient("passthrough:///"+net.JoinHostPort(host, strconv.Itoa(int(p.Port))),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return conn, nil }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent(userAgent))
	if err != nil {
		return err
	}
	defer client.Close() //nolint:errcheck // it fails only if it is closed already
	request := &grpc_health_v1.HealthCheckRequest{Service: p.Service}
	response, err := grpc_health_v1.NewHealthClient(client).Check(ctx, request, grpc.MaxCallRecvMsgSize(maxBody))
	if err != nil {
		return callFailure(status.Code(err))
	}
	if response.GetStatus() != grpc_health_v1.HealthCheckResponse_SERVING {
		return Failure(response.GetStatus().String())
	}
	return nil
}

// callFailure omits the message of the status, which the server chooses.
func callFailure(code codes.Code) Failure {
	switch code {
	case codes.NotFound:
		return "unknown service"
	case codes.Unimplemented:
		return "the server does not implement grpc.health.v1.Health"
	case codes.Unavailable:
		return "the server is unavailable, or does not serve gRPC without TLS"
	default:
		return Failure(fmt.Sprintf("status code %d", code))
	}
}
