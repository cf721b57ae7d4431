package selfmount

import "testing"

func TestDynamicProgramGetsTheLibraries(t *testing.T) {
	mounts := mountsOf("/bin/sh")
	if len(mounts) < 2 || mounts[0].Target != Path || mounts[1].Target != "/lib" || !mounts[1].ReadOnly {
		t.Errorf("mounts %+v", mounts)
	}
}
