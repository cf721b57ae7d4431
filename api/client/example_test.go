package client_test

import (
	"context"
	"fmt"
	"net/http"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/runspec"
)

func Example() {
	host, stop := listen(fakeDaemon) // leave Host empty for the local daemon
	defer stop()
	c, err := client.New(client.Config{Host: host})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	ctx := context.Background()

	spec := api.ServiceSpec{
		Run:  &runspec.Spec{ShmSize: 128 << 20},
		Name: "web",
	}
	spec.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: "nginx"}
	spec.DependsOn = []api.Dependency{{Service: "db", Condition: api.Healthy}}
	created, err := c.CreateService(ctx, spec)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("created", created.ID)

	if _, err := c.InspectStack(ctx, "shop"); errdefs.IsNotFound(err) {
		fmt.Println("shop is not deployed")
	}
	// Output:
	// created s1
	// shop is not deployed
}

func fakeDaemon(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/services/create" {
		http.NotFound(w, r)
		return
	}
	fmt.Fprint(w, `{"ID":"s1"}`)
}
