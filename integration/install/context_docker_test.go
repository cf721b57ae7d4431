//go:build docker

package install

import "shoal/integration/lab"

// followManagers checks the stored cluster after changes of roles, with an ssh configuration that is meant for terminals.
func followManagers(r *rented) {
	const config = lab.SSHHome + "/.ssh/config"
	r.laptop.succeeds("shoal context ls", "ssh://admin@h1", "ssh://root@h2", "ssh://root@h3")
	r.laptop.succeeds("sed -i '1i RemoteCommand tmux attach' " + config)
	r.laptop.fails(inTerminal("n", "shoal leave --force"), "The node at ssh://admin@h1 will leave", "nothing was changed")
	r.laptop.succeeds("shoal node promote h4 && shoal context ls", "ssh://root@h4:2222")
	r.laptop.eventually("shoal node demote h4")
	r.laptop.succeeds("shoal context ls >contexts && ! grep h4 contexts")
	r.laptop.eventually(nodeTable + " | grep -Fx 'h4 Ready .'")
}

// namedContexts stores one cluster with two credentials, whose rights show which one a command has used.
func namedContexts(laptop shell, managerAddr string) {
	laptop.succeeds("shoal login --name production deploy@manager", `context "production"`)
	laptop.succeeds("shoal token create -q --role viewer reader >token && shoal login --name readonly tcp://"+managerAddr+":2377 <token",
		"shoal context use production")
	laptop.succeeds("shoal context ls --format '{{.Name}} {{.Current}}'", "production false\nreadonly true")
	laptop.succeeds(`echo 'services: {web: {image: "web:1", deploy: {replicas: 0}}}' >tied.yaml`)
	const deploy = "deploy --resolve-image never -c tied.yaml tied"
	laptop.fails("shoal "+deploy, "Using the cluster at", `(context "readonly")`, "viewer")
	laptop.succeeds("echo 'x-context: production' >>tied.yaml && shoal "+deploy, `Using the cluster at ssh://deploy@manager (context "production")`)
	laptop.fails("shoal --context readonly "+deploy, "overrides", "viewer")
	const inProject = "mkdir -p project/src && cp tied.yaml project/compose.yaml && cd project/src && "
	laptop.succeeds(inProject+"shoal service scale tied_web=0", `x-context selects "production"`)
	laptop.fails(inProject+"shoal --context readonly service scale tied_web=0", "viewer")
	// A login that the user's own sessions can join outlasts the command.
	laptop.succeeds(`printf 'ControlMaster auto\nControlPath /run/own-login\n' >>/etc/ssh/ssh_config
		shoal --context production stack ls; ssh -O exit deploy@manager; sed -i /^Control/d /etc/ssh/ssh_config`)
	laptop.succeeds(`shoal stack ls 2>stderr && test ! -s stderr`, "tied")
	laptop.succeeds("shoal context use production && shoal context rm readonly && DOCKER_HOST=ssh://other.invalid shoal stack rm tied", "ignoring DOCKER_HOST")
	laptop.succeeds(`shoal logout && test -z "$(shoal context ls -q)"`)
	laptop.fails("shoal stack ls", "shoal cluster create", "shoal login")
}
