package upgradenote

import "slices"

// releases lists all minor releases, oldest first.
func releases() []release {
	return []release{
		{"0.1.0", 1, from010()},
		{"0.2.0", 2, from020()},
		{"1.0.0", 3, slices.Concat(stepsFrom100(), changesFrom100())},
		{"1.1.0", 4, from110()},
		{"1.2.0", 5, nil},
	}
}

func from110() []note {
	return []note{
		{beforeUpgrade, always, "A top-level `x-context` with a plain name now selects the cluster. Rename the key if it has another purpose " +
			"in your files."},
		{beforeUpgrade, hasTokens, "A deployer without `--stack` now needs the grant `secret:NAME` for a secret that a Git source, a backup " +
			"repository, a volume class or the DNS provider uses."},
		{inScripts, always, "`shoal login` keeps earlier clusters as [contexts](contexts.md), so remove each with `shoal context rm`. A " +
			"`login`, `logout` or `cluster create` with the client of 1.1.0 discards the other contexts."},
		{inScripts, hasVolumeMounts, "Renaming a service that writes to a volume needs `--prune` or `--allow-second-writer`, even if its tag " +
			"changes too."},
		{inScripts, always, "A new certificate without `--role` works only on managers with a leader, unless it is `--irrevocable`. Earlier " +
			"ones are not listed, and keep full control until they expire or you run `shoal ca rotate`."},
		{inScripts, always, "A deploy exits with 1 if a registry refuses its login. 1.1.0 kept the running image and exited with 0, as " +
			"`--resolve-image changed` still does."},
		{inScripts, always, "A program that removes a setting of 1.1.0 through the HTTP API needs [a " +
			"header](reference/api.md#versions-and-unknown-fields)."},
		{duringUpgrade, always, "To [keep the logs of removed tasks](logs.md#retention), set `log-retention: 7d` in each node's " +
			"`/etc/shoal/daemon.yaml` as you upgrade it. Only nodes that join later keep them by default."},
		{beforeFinalizing, hasRoutes, "Deploys will send GET requests to the path of each route, and [fail a version that responds " +
			"worse](verdicts.md). Set `port_check: off` on a route where that request has an effect, or where an error is intended. " +
			"A cluster that comes from 1.0.0 or earlier accepts the option only after finalization."},
		{afterFinalizing, hasProviders, "Run `shoal provider update --match first` or `all` if the rules of an existing provider should see " +
			"the claims of UserInfo."},
		{afterFinalizing, hasProviders, "Removing a login rule or a provider now revokes what its users have created. Check `shoal token ls`, " +
			"and [give pipelines' tokens another owner](access-control.md#end-access). A token whose creator no longer exists is owned by that name."},
		{afterFinalizing, hasRoutes, "A service that 1.1.0 stored with any update setting pauses a bad release instead of rolling it back. " +
			"To change that, run `shoal service update --update-failure-action rollback SERVICE`."},
		{fromThenOn, hasGitSources, "Git sources refuse a commit that would take a value or a directory from a running service. Existing " +
			"sources keep reading `compose.override.yaml`, and keep accepting unset variables and undecrypted files."},
	}
}

func stepsFrom100() []note {
	return []note{
		{beforeUpgrade, hasTraefikServiceMiddlewares, "**Give an `x-route` to each service with the label " +
			"`traefik.http.services.NAME.middlewares`.** 1.0.0 served it without those middlewares, and it now gets routes from labels only in the " +
			"[full mode](reference/traefik.md#clusters-from-100)."},
		{beforeUpgrade, hasRoutes, "Correct or remove each route that `shoal route ls` reports as unable to connect. Otherwise the service's " +
			"next update fails the [port check](ingress.md#updates), and a restarted task can stay `starting`."},
		{beforeUpgrade, hasRoutes, "Give a readiness probe to a routed service that takes more than 5 minutes to listen. After finalization, " +
			"you can set a longer `port_check` instead."},
		{beforeUpgrade, hasSlowHeartbeat, "Check your `--dispatcher-heartbeat`. A period above 5 s now takes effect: a node is down after " +
			"three periods."},
		{duringUpgrade, always, "Images that no revision uses now [expire](disk-space.md#expiry). To keep them, set `image-expiry` to 0 in " +
			"each node's configuration file as you upgrade it."},
		{duringUpgrade, hasVolumeMounts, "Upgrade a node before you move a volume to it. With 1.0.0, an image's `VOLUME` can hide the data."},
		{beforeFinalizing, hasVolumeMounts, "Give large caches the label `shoal.volume.backup=false`. A backup will include [all volumes that " +
			"its task writes to](backups.md#several-volumes), even those without a schedule."},
		{beforeFinalizing, hasRoutes, "Tasks will receive paths with repeated slashes unchanged. If an application cannot handle that, add the " +
			"route option `merge_slashes` right after you finalize."},
		{afterFinalizing, always, "Run `shoal stack plan` for each stack, and read the new warnings. An ignored key takes effect once you " +
			"correct it."},
		{afterFinalizing, hasVolumeMounts, "Deploy each stack and release once. Until then, removing a " +
			"[protection](reference/storage.md#who-removes-a-protection) such as `backup` from its files only causes a warning."},
		{afterFinalizing, hasRoutes, "Check `shoal route ls` after deploying manifests. Ingress paths now [match as in " +
			"ingress-nginx](reference/manifests.md#ingress-and-httproute). Rules that shoal cannot reproduce, and those of a private class, respond " +
			"with 403."},
		{afterFinalizing, always, "A ResourceQuota, LimitRange or PriorityClass in manifests now takes effect, and can refuse a deploy. " +
			"`--ignore-kind` skips it."},
		{afterFinalizing, hasPublicAddresses, "If the nodes have public addresses, run `shoal update --encrypt all`."},
		{afterFinalizing, always, "Load the new `alerts.yaml`, and expect notifications for [new kinds of " +
			"problems](reference/monitoring.md#problems)."},
		{afterFinalizing, hasVolumeMounts, "If a service has the problem `volume.bypassed`, [move its data into the named " +
			"volume](reference/storage.md#image-volumes)."},
		{afterFinalizing, hasTraefikLabels, "Routes from Traefik's labels stay as they are until you [choose the full " +
			"mode](reference/traefik.md#clusters-from-100)."},
	}
}

func changesFrom100() []note {
	return []note{
		{inScripts, hasRoutes, "`stack deploy`, `node drain`: raise tight timeouts, because a routed task can take twice its grace period to " +
			"stop."},
		{inScripts, hasVolumeMounts, "`stack deploy` needs `--prune` or `--allow-second-writer` to rename a service that writes to a volume."},
		{inScripts, hasStandbyCopies, "`node drain --wait` also waits for standby copies to be refreshed."},
		{inScripts, hasRoutes, "`service update --route-add` waits until the tasks accept connections on the port."},
		{inScripts, always, "`exec` and `run` forward input that is redirected from a file, unless you pass `-i=false`."},
		{inScripts, hasVolumeMounts, "`volume restore` restores the whole set unless you pass `--only`, and [can require " +
			"`--backup`](backups.md#restore-a-volume)."},
		{inScripts, always, "`backup FILE` overwrites only a backup or an empty file. Write a name such as `list` as `./list`."},
		{inScripts, always, "`certificate NAME` refuses a name such as `new` or `status` unless a directory of that name follows, and " +
			"overwrites only the files of a client certificate."},
		{inScripts, always, "`join`: a worker must accept 2377/tcp and 4789/udp, unless the cluster [encrypts everything](across-networks.md)."},
		{inScripts, always, "`status` can take a few minutes to warn of a problem, and shows a limited token only its own stacks."},
		{fromThenOn, always, "Updates [check health early](reference/services.md#early-health-checks), so raise `monitor` if a bad version " +
			"takes a while to fail."},
		{fromThenOn, hasCanaries, "Canaries have [more limits](canary.md#canary). Raise `max_errors` for a release that is meant to reject " +
			"more requests, or that introduces long polls."},
		{fromThenOn, hasRoutes, "A truncated response counts as a failed request, so error rates can rise."},
		{fromThenOn, hasRoutes, "A node that reaches no task [fails `/.shoal/health`](reference/ingress.md#the-health-check), and gives up the " +
			"floating address."},
		{fromThenOn, hasRoutes, "A change of routes is a revision, which the next `service rollback` undoes. A rollback to a revision from " +
			"before finalization keeps the current routes."},
		{fromThenOn, always, "A rollback mounts the [revision's copy](reference/stacks.md#in-a-rollback) of a shipped file that has changed. " +
			"Edits on a node then have no effect until the next deploy."},
		{fromThenOn, hasScheduledBackups, "A scheduled backup of over 1 GiB is read back only when it is verified. Shorten `verify` to check " +
			"it more often."},
		{fromThenOn, always, "A node without a leader [restarts its failed tasks](outages.md#there-is-no-leader), so during a partition a task " +
			"can run beside its replacement."},
		{fromThenOn, hasStandbyCopies, "After a restart of the whole cluster, failover [waits for a volume's " +
			"node](disaster-recovery.md#start-after-a-power-failure)."},
		{fromThenOn, hasVolumeMounts, "Volumes [follow a hostname](administration.md#hostnames) only if their old node has left or was " +
			"removed."},
	}
}

func from020() []note {
	return []note{
		{duringUpgrade, always, "A daemon must restart within 8 s, or its tasks are rescheduled. Encrypted networks and tasks' Docker sockets " +
			"are unavailable meanwhile."},
		{duringUpgrade, hasVolumeMounts, "Restore no cluster backup until all nodes are upgraded. Older nodes do not protect volume data that " +
			"is newer than the backup."},
		{duringUpgrade, always, "If a node is an NFS server and `shoal init` wrote its unit, add the [drop-ins](reference/storage.md#nfs)."},
		{fromThenOn, always, "The next deploy of manifests or a Kubernetes chart replaces its tasks, enforces its NetworkPolicies, and " +
			"publishes its Ingresses on ports 80 and 443. Preview it; `--ignore-kind` opts out."},
		{fromThenOn, always, "Existing volume backups count as manual, and all have the restic host `shoal`. [Remove them by " +
			"volume](reference/backups.md#manual-backups), never with `--group-by host`, which treats all their volumes as one."},
		{fromThenOn, always, "Running tasks get rotated logs once they are replaced."},
	}
}

func from010() []note {
	return []note{
		{beforeUpgrade, hasVolumeMounts, "Pin services with volumes to their nodes: until finalization, a rescheduled task can start on an " +
			"empty volume. Afterwards each replica **waits for the node** where it last ran, so [exempt caches](storage.md#plain-volumes)."},
		{duringUpgrade, always, "A node's containers cannot resolve service names while its daemon restarts."},
		{duringUpgrade, always, "While the leader runs 0.1.0, wait another 10 s after each manager, for replication to resume."},
		{afterFinalizing, always, "Run `shoal doctor`. If it reports networks `created by an earlier release` on a node, remove standalone " +
			"containers from them, drain the node, wait for its tasks to stop, and activate it. Until then, their egress and host-mode ports bypass " +
			"network policies."},
	}
}
