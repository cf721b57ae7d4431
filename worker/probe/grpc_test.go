package probe

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"shoal/api/runspec"
)

func serveGRPC(t *testing.T, server *grpc.Server) uint16 {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return portOfListener(l)
}

func TestGRPC(t *testing.T) {
	statuses := health.NewServer()
	statuses.SetServingStatus("db", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	statuses.SetServingStatus("u", grpc_health_v1.HealthCheckResponse_UNKNOWN)
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, statuses)
	port := serveGRPC(t, server)
	for service, want := range map[string]string{"": "", "db": "NOT_SERVING", "u": "UNKNOWN", "x": "unknown service"} {
		wantResult(t, loopback(t), runspec.Probe{GRPC: &runspec.GRPCProbe{Port: port, Service: service}}, want)
	}
}

func TestGRPCWithoutAHealthService(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	for port, want := range map[uint16]string{
		serveGRPC(t, grpc.NewServer()): "the server does not implement grpc.health.v1.Health",
		portOfListener(web.Listener):   "the server is unavailable, or does not serve gRPC without TLS",
	} {
		wantResult(t, loopback(t), runspec.Probe{GRPC: &runspec.GRPCProbe{Port: port}}, want)
	}
}
