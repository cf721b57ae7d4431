package query

import (
	"slices"
	"testing"
)

func TestValuesInAnEnvironmentFileAreSecret(t *testing.T) {
	got := assignedValues("PORT=80\r\nexport PASS='correct horse'\r\nKEY=c2VjcmV0cw==\nno assignment")
	if !slices.Equal(got, []string{"correct horse", "c2VjcmV0cw=="}) {
		t.Errorf("got %q", got)
	}
}
