package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

// act is a verb of scripts.
type act struct {
	weight int // how often it is drawn
	draw   func(*rand.Rand, size) []string
	do     func(*world, []string)
}

func anyOf(list ...string) func(*rand.Rand) string {
	return func(r *rand.Rand) string { return list[r.IntN(len(list))] }
}

func aManager(r *rand.Rand, n size) []string { return []string{fmt.Sprint("m", 1+r.IntN(n.managers))} }

func aWorker(r *rand.Rand, n size) []string { return []string{fmt.Sprint("w", 1+r.IntN(n.workers))} }

func aService(r *rand.Rand, n size) []string { return []string{fmt.Sprint("s", 1+r.IntN(n.services))} }
func nothing(*rand.Rand, size) []string      { return nil }

// aThing draws something that users make: see list.
func aThing(kinds ...byte) func(*rand.Rand, size) []string {
	return func(r *rand.Rand, n size) []string {
		kind, many := kinds[r.IntN(len(kinds))], 3
		if kind == 's' {
			many = n.services
		}
		return []string{string(kind) + strconv.Itoa(1+r.IntN(many))}
	}
}

// drawUse draws a service, and what it uses from now on or no longer.
func drawUse(r *rand.Rand, n size) []string {
	return append(aService(r, n), aThing('x', 'g', 'n')(r, n)...)
}

func aNumber(first func(*rand.Rand, size) []string, limit int) func(*rand.Rand, size) []string {
	return func(r *rand.Rand, n size) []string { return append(first(r, n), strconv.Itoa(r.IntN(limit))) }
}

func aWord(first func(*rand.Rand, size) []string, words ...string) func(*rand.Rand, size) []string {
	return func(r *rand.Rand, n size) []string { return append(first(r, n), anyOf(words...)(r)) }
}

// acts are all that a script can say.
func acts() map[string]act {
	all := faults()
	maps.Copy(all, offices())
	maps.Copy(all, map[string]act{
		// What users do.
		"create": {12, drawService, func(w *world, a []string) { w.users.create(a[0], a[1], a[2], a[3:]...) }},
		"scale": {10, aNumber(aService, 12), func(w *world, a []string) {
			w.users.change(a[0], func(s *swarm.ServiceSpec) {
				if n, err := strconv.ParseUint(a[1], 10, 64); err == nil && s.Mode.Replicated != nil {
					s.Mode.Replicated.Replicas = &n
				}
			})
		}},
		"update": {10, aWord(aService, "web:2", "web:3", "web:4", imageCrashes, imageMissing), func(w *world, a []string) {
			w.users.change(a[0], func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = a[1] })
		}},
		"rollback": {3, aService, func(w *world, a []string) { w.users.rollBack(a[0]) }},
		"set":      {4, aThing('x', 'g'), func(w *world, a []string) { w.users.set(a[0]) }},
		"network":  {3, aThing('n'), func(w *world, a []string) { w.users.network(a[0]) }},
		"use": {6, drawUse, func(w *world, a []string) {
			w.users.change(a[0], func(s *swarm.ServiceSpec) { w.users.toggle(s, a[1]) })
		}},
		"deploy": {3, aNumber(aWord(aThing('k'), "web:1", "web:2", imageCrashes), 4), func(w *world, a []string) { w.users.deploy(a[0], a[1], a[2]) }},
		"remove": {6, aThing('s', 's', 's', 's', 'x', 'g', 'n', 'k'), func(w *world, a []string) { w.users.remove(a[0]) }},
		"drain": {3, aWorker, func(w *world, a []string) {
			w.users.node(a[0], func(n *swarm.NodeSpec) { n.Availability = swarm.NodeAvailabilityDrain })
		}},
		"activate": {5, aWorker, func(w *world, a []string) {
			w.users.node(a[0], func(n *swarm.NodeSpec) { n.Availability = swarm.NodeAvailabilityActive })
		}},
		"evict":  {1, aWorker, func(w *world, a []string) { w.users.evict(a[0]) }},
		"enlist": {3, aWorker, func(w *world, a []string) { w.enlist(a[0]) }},
		// What befalls machines.
		"crash":   {3, aManager, func(w *world, a []string) { w.crash(a[0]) }},
		"start":   {6, aManager, func(w *world, a []string) { w.users.do(func() { w.start(a[0]) }) }},
		"off":     {3, aWorker, func(w *world, a []string) { w.workers[a[0]].stop(true) }},
		"restart": {3, aWorker, func(w *world, a []string) { w.workers[a[0]].stop(false); w.workers[a[0]].start() }},
		"on":      {6, aWorker, func(w *world, a []string) { w.workers[a[0]].start() }},
		"mood":    {4, aWord(aWorker, "good", string(hanging), string(failing)), func(w *world, a []string) { w.workers[a[0]].feel(mood(a[1])) }},
		// What befalls links.
		"cut":    {4, drawLink, func(w *world, a []string) { w.net.set(true, [2]string{a[0], a[1]}) }},
		"lose":   {3, drawMachine, func(w *world, a []string) { w.net.set(true, [2]string{a[0], ""}) }},
		"heal":   {6, nothing, func(w *world, _ []string) { w.net.heal() }},
		"worsen": {2, drawBadness, func(w *world, a []string) { w.worsen(a) }},
	})
	return all
}

func drawService(r *rand.Rand, n size) []string {
	a := append(aService(r, n), anyOf(imageGood, imageGood, imageGood, imageCrashes)(r), strconv.Itoa(1+r.IntN(8)))
	switch r.IntN(8) {
	case 0:
		a = append(a, "global")
	case 1:
		a[1], a = imageJob, append(a, "job")
	case 2, 3:
		a = append(a, "start-first")
	case 4:
		a = append(a, "rollback")
	case 5:
		a = append(a, "slowly")
	}
	if r.IntN(3) == 0 {
		a = append(a, "use="+aThing('x', 'g', 'n')(r, n)[0])
	}
	if r.IntN(4) == 0 && a[1] != imageJob {
		a = append(a, "port="+strconv.Itoa(8000+r.IntN(4)))
	}
	if r.IntN(3) == 0 && a[1] != imageJob {
		a = append(a, "volume")
	}
	return a
}

func drawMachine(r *rand.Rand, n size) []string {
	if r.IntN(3) == 0 {
		return aManager(r, n)
	}
	return aWorker(r, n)
}

// drawLink draws a link between managers, or between a manager and a worker.
func drawLink(r *rand.Rand, n size) []string { return append(aManager(r, n), drawMachine(r, n)...) }

func drawBadness(r *rand.Rand, _ size) []string {
	return []string{strconv.Itoa(r.IntN(15)), strconv.Itoa(r.IntN(300))}
}

// worsen has a percentage of all messages lost, and all late by up to some milliseconds.
func (w *world) worsen(a []string) {
	loss, _ := strconv.Atoi(a[0]) // drawn above
	late, _ := strconv.Atoi(a[1])
	w.net.worsen(loss, time.Duration(late)*time.Millisecond)
}

// start starts the daemon of a manager, and crash ends it with all that it does.
func (w *world) start(manager string) {
	if err := w.hosts[manager].start(); err != nil {
		w.broken("%v", err)
	}
	w.workers[manager].start()
}

func (w *world) crash(manager string) {
	w.workers[manager].stop(false)
	w.users.do(w.hosts[manager].crash)
}
