package compose

import (
	"fmt"
	"slices"
	"testing"
)

func TestAPipelineDoesNotDisplaceALaptop(t *testing.T) {
	var known []string
	runs := 0
	runPipeline := func(times int) {
		for range times {
			runs++
			known = withCheckout(known, fmt.Sprint("run", runs))
		}
	}
	known = withCheckout(known, "founder")
	runPipeline(100)
	if !slices.Contains(known, "founder") {
		t.Errorf("the first checkout is missing from %q", known)
	}
	known = withCheckout(known, "colleague")
	runPipeline(3)
	known = withCheckout(known, "colleague")
	runPipeline(100)
	if !slices.Contains(known, "colleague") || !slices.Contains(known, "run203") || len(known) != maxCheckouts {
		t.Errorf("got %q", known)
	}
}
