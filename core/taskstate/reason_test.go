package taskstate

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestReasonOf(t *testing.T) {
	err := fmt.Errorf("mount: %w", ReasonVolume.Wrap(io.EOF))
	if ReasonOf(err, ReasonError) != ReasonVolume || !errors.Is(err, io.EOF) || err.Error() != "mount: EOF" {
		t.Errorf("%v has reason %d", err, ReasonOf(err, ReasonError))
	}
	if got := ReasonOf(io.EOF, ReasonError); got != ReasonError {
		t.Errorf("a plain error has reason %d", got)
	}
}
