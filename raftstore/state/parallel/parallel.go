// Package parallel spreads work over the cores for packages that are pure, and start
// no goroutine themselves. What comes out does not depend on how many cores there are.
package parallel

import (
	"iter"
	"runtime"
	"sync"
)

// Map yields what f makes of each item, in the order of the items. It works on as
// many at a time as there are cores, and no further ahead than that. items is run by
// another goroutine, f by several at once; all have ended when the sequence has.
func Map[In, Out any](items iter.Seq[In], f func(In) Out) iter.Seq[Out] {
	return func(yield func(Out) bool) {
		results := make(chan chan Out, runtime.GOMAXPROCS(0)-1) // and one that is handed over
		stop := make(chan struct{})
		var running sync.WaitGroup
		defer running.Wait()
		defer close(stop)
		running.Go(func() {
			defer close(results)
			for item := range items {
				result := make(chan Out, 1)
				select {
				case results <- result:
				case <-stop:
					return
				}
				running.Go(func() { result <- f(item) })
			}
		})
		for result := range results {
			if !yield(<-result) {
				return
			}
		}
	}
}
