package upgradenote

import "slices"

// releases lists the minor releases from which a cluster upgrades node by node, and this one, oldest first.
func releases() []release {
	return []release{
		{"1.2.0", 5, slices.Concat(from120(), accessFrom120())},
		{"2.0.0", 6, nil},
	}
}

func from120() []note {
	return []note{
		{beforeUpgrade, always, "If the cluster has ever run 0.1.0, run `shoal doctor`. On each node with networks `created by an earlier " +
			"release`, remove standalone containers from them, drain the node, wait for its tasks to stop, and activate it."},
		{beforeUpgrade, always, "Every node will [keep the logs of removed tasks](logs.md#retention) for 7 days, also one that was upgraded " +
			"from 1.1.0 or earlier. To opt out, set `log-retention: 0` in its `/etc/shoal/daemon.yaml`."},
		{beforeFinalizing, always, "Upgrade the `shoal` command on all computers and in all pipelines. After finalization, the writes and " +
			"previews of an older one are [refused](reference/api.md#versions-and-unknown-fields). Other programs are not affected."},
		{beforeUpgrade, hasProvidersWithoutMatch, "**Review the [rules](login.md#rules) of each provider that `shoal provider ls` shows as " +
			"`unset`, and run `shoal provider update --match first NAME`, or `--match all`.** They have ignored the claims of UserInfo, " +
			"which can grant access. Until you choose, a login that those claims would give another rule is refused."},
		{beforeUpgrade, hasLenientGitSources, "Fix the warnings of each Git source from 1.1.0, because its next commit with an unset " +
			"variable or an undecrypted file is refused. If it reads an override file, name all its files with `shoal git update -c`."},
		{beforeUpgrade, hasBasicTraefikMode, "The Traefik mode `basic` goes away. The first new leader makes ordinary routes of its active " +
			"ones, which last until a service's next deploy. After that, labels are read [in full](reference/traefik.md), with middlewares. " +
			"Preview that with `shoal route settings --traefik-mode full --dry-run`. A site on HTTP stays there until one of its routers " +
			"names `tls` or an entry point for HTTPS."},
		{beforeFinalizing, always, "Anonymous volumes and writable bind directories with data become [tracked volumes](storage.md#plain-volumes), " +
			"which keep their tasks on their nodes. Give a service whose files are only a cache the container label " +
			"`shoal.volume.on-node-loss=empty`."},
		{beforeFinalizing, hasUnscheduledVolumes, "Every volume without a schedule will be [backed up each night](backups.md#schedules) to the " +
			"oldest repository, starting at once, and so will the anonymous volumes and bind directories that become tracked. To leave one out, give it the " +
			"label `shoal.volume.backup=false`."},
		{fromThenOn, always, "`shoal problems` lists [data without a backup](backups.md#monitoring) with the new severity `info`, which " +
			"changes no exit code and sends no notification."},
		{fromThenOn, always, "`node add` gives a cluster three managers when it grows to three hosts, and may promote its only worker. " +
			"`--role worker` avoids that."},
		{fromThenOn, always, "Scripts need `--allow-local` to store a repository on a node's own disk. On a computer that has a context, " +
			"they must give `shoal restore` a `--host`."},
		{fromThenOn, always, "Managers keep the key of their automatic backups, the last one also after `shoal leave --force`. Delete " +
			"`/var/lib/shoal` before you give that host away."},
		{fromThenOn, always, "A [snapshot](rollback-data.md) precedes each new image of a volume's writer, and needs as much space as the " +
			"volume. To skip one, label it `shoal.volume.deploy-snapshot=false`. Remove `--snapshot` from `app upgrade`, and old " +
			"`image-update-*` snapshots with `shoal volume snapshot rm`. Until finalization, image updates of services with volumes wait."},
		{fromThenOn, always, "[Revision numbers](history.md#revision-numbers) can have gaps. A script must read them from `history`, " +
			"instead of counting. Until finalization, `app rollback --with-data` is refused."},
		{fromThenOn, always, "An existing volume is [protected from prunes](disk-space.md#dockers-prune-commands) once its tasks have stopped. " +
			"While its node is in a cluster, `docker system df` omits it, and docker-compose 1 needs `external: true` for it."},
		{fromThenOn, always, "Replicas stay with their plain volume, and a [second writer](reference/storage.md#one-writer) on the files of a " +
			"database or of an image's `VOLUME` is refused. Running tasks are not stopped: see `shoal problems`. Mark a volume that " +
			"several may write to as `shareable`, and remove `--allow-second-writer` from scripts."},
		{beforeUpgrade, always, "Run `shoal stack config --check` of the new version on your compose files, also those of Git sources. It " +
			"names what a deploy [now refuses](variables.md), such as an unset variable, with its remedy. Pass `-c` if there is an override file."},
		{fromThenOn, always, "A deploy without `-c`, `--env-file` or `--profile` uses those of the last one, and variables from the shell " +
			"stay until `shoal env unset`. It removes the services that have left the files; a script that deploys a part of a stack " +
			"needs `--prune=false`. Deploy each stack once with all its variables, so that it stores them."},
		{fromThenOn, always, "The compose profiles `clone` and `rehearsal` mark [jobs for clones](clones.md), which `--profile '*'` does " +
			"not start. Rename such a profile if it has another purpose."},
		{fromThenOn, always, "A pipeline that writes env files or the files of secrets into a fresh checkout needs " +
			"[`--trust-checkout`](variables.md#other-checkouts) to change their values."},
		{fromThenOn, always, "A [short service name](concepts.md) no longer selects a stack only because it has the same services. " +
			"Deploy the stack once from that directory, or set `name` in the file."},
		{fromThenOn, always, "A new service without the keys of a server [runs once](reference/compose.md#one-off-services): give a worker " +
			"that exits with 0 `restart: always`. A deploy that may wait for over 10 minutes, as for a new node, needs `--timeout`."},
		{fromThenOn, always, "`app upgrade` [keeps the values](apps.md#values-on-upgrade) that it is not given. Add `--reset-values` to a " +
			"script whose files have all values. To deploy while a registry is down, pass `--resolve-image changed`."},
		{beforeFinalizing, always, "A service with a route will [start its new task first](services.md#update). If it must not run twice, " +
			"as with a scheduler inside, set `order: stop-first` in its `update_config`."},
		{fromThenOn, always, "A failed update is rolled back, and `docker service update` can then exit with 0. Set `failure_action: pause` to " +
			"keep it in place. A service that was stored with any update setting keeps `stop-first`, and perhaps `pause`, until its " +
			"file is deployed again. A release that turns a route's 2xx into 403 or 404 needs [`port_check: off`](verdicts.md#settings)."},
		{fromThenOn, always, "A deploy no longer moves a database to a newer image of its tag. Pass [`--pull`](images.md), which now covers " +
			"databases too, or give it its own `x-image-update: auto`. To deploy an image before a node of its platform has joined, pass " +
			"`--resolve-image never`. If the engines reach registries through a proxy, set `HTTPS_PROXY` for the managers' daemons too."},
		{fromThenOn, always, "The next deploy of a stack with `build` [uses BuildKit](builds.md), and restarts those services. The node that " +
			"builds must be able to pull the image of a `# syntax=` line. Pass `--pull` if a registry has deleted a running image's base."},
	}
}

// accessFrom120 has the notes on who can reach or read what.
func accessFrom120() []note {
	return []note{
		{beforeUpgrade, hasReopenedRoutes, "Protect the routes of each problem `route.unprotected` again. That problem goes away, because " +
			"automatic rollbacks now keep a route's restrictions."},
		{fromThenOn, hasPublicDatabases, "A [database's port](networking.md#databases) without an address is the problem `port.exposed`, and " +
			"the next deploy is refused. Remove the port, or put `127.0.0.1:` or `0.0.0.0:` before it, also in `proxy.port` of `postgres-ha`."},
		{fromThenOn, hasPrivateNames, "After the next change of its service, a route with a [private name](ingress.md) accepts only private " +
			"clients. Give it `allow` if others need it."},
		{beforeUpgrade, hasReadOnlySockets, "With its next task, a mount of `docker.sock:ro`, or of its directory, [can only read](security.md), " +
			"and sees no values of variables. Drop `:ro` for tools such as Portainer, Watchtower and nginx-proxy. Replace " +
			"`shoal.docker-socket: read-only` with `:ro`."},
		{beforeUpgrade, hasRoutersUnderPolicy, "With its next task, a container on a network with a [policy](networking.md#network-policy) can " +
			"send only from its own address, so a router or VPN there must masquerade. That filter needs `CONFIG_NF_TABLES_BRIDGE` in the kernel."},
		{beforeUpgrade, hasLANNetworks, "Managers will assign the addresses of macvlan and ipvlan networks. Such a network needs a subnet, " +
			"whose range has room for the tasks of all nodes that share it, and one more."},
		{beforeUpgrade, hasUnlistedCertificates, "Add `--role admin` to `shoal certificate`, and remove `--irrevocable`. Certificates then work " +
			"only on managers that have a leader: use SSH for workers."},
		{beforeFinalizing, hasClearText, "Open 7947/udp between the nodes, because they will [encrypt their traffic](across-networks.md), " +
			"with an MTU of 1370. Without the kernel's WireGuard, it stops while a daemon is down. On a trusted network, you can opt out: " +
			"run `shoal update --encrypt none` once the managers are upgraded."},
		{fromThenOn, hasScopedDeployers, "A limited token needs the grant `image:NAME` to run or build from an [image of another " +
			"stack](builds.md#who-may-use-an-image)."},
		{fromThenOn, hasViewers, "Viewers see [no values](reference/security.md#hidden-fields) of commands, labels or headers, and cannot " +
			"filter by those of your labels."},
		{fromThenOn, always, "A script that reads values from a plan, a diff or the JSON of a list needs `--show-values` or `inspect`."},
		{fromThenOn, always, "An Ingress whose [class](reference/manifests.md#ingress-and-httproute) is not known to be public responds with " +
			"403 after its next deploy. Remove the class, or add `allowlist-source-range`."},
		{fromThenOn, always, "Docker Hub's image no longer replaces one that was [loaded on a node](builds.md#images-that-you-load-yourself) " +
			"under the same name, whatever the pull policy. To use Docker Hub's, run `docker pull` on that node."},
		{fromThenOn, always, "A build from a remote context is sent only your logins for Docker Hub and for the registry of its image. For " +
			"a base image elsewhere, run `shoal registry login`."},
	}
}
