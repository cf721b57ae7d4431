package imagebuild

import (
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
)

func TestDigestsInADockerfile(t *testing.T) {
	arguments := map[string]*string{"GIVEN": new("2"), "UNSET": nil}
	predefined := map[string]string{"TARGETARCH": "arm64", "TARGETVARIANT": unknown}
	digests := map[string]digest.Digest{"os:1": "A", "os:2": "B", "os:latest": "C", "os:arm64": "D"}
	fixed := "FROM os:1@" + digest.FromString("").String()
	for _, c := range []struct {
		text, want string // want is empty if nothing changes
		hasUnknown bool
	}{
		{text: "FROM os:1\nFROM other:1", want: "FROM os:1@A\nFROM other:1"},
		{text: "\uFEFFfrom --platform=$BUILDPLATFORM \\\r\n# why\r\n\r\n docker.io/library/os as a\r\n", want: "\uFEFFfrom --platform=$BUILDPLATFORM \\\r\n# why\r\n\r\n os:latest@C as a\r\n"},
		{text: "# escape=`\nFROM `\n os:1\nRUN dir c:\\\nFROM os:2", want: "# escape=`\nFROM `\n os:1@A\nRUN dir c:\\\nFROM os:2@B"},
		{text: "ARG V=1 NOTE=\"a V=2\"\nARG I=\"os:$V\"\nFROM $I\nARG V=2\nFROM os:${V}", want: "ARG V=1 NOTE=\"a V=2\"\nARG I=\"os:$V\"\nFROM os:1@A\nARG V=2\nFROM os:1@A"},
		{text: "ARG GIVEN=1 UNSET=1\nFROM os:$GIVEN\nFROM os:$UNSET", want: "ARG GIVEN=1 UNSET=1\nFROM os:2@B\nFROM os:1@A"},
		{text: "FROM os:${GIVEN:-1}\nFROM os${NONE:+:1}\nFROM os:$TARGETARCH", want: "FROM os:1@A\nFROM os:latest@C\nFROM os:arm64@D"},
		{text: "FROM os AS os\nFROM os\nCOPY --from=OS a b\nCOPY --from=0 a b", want: "FROM os:latest@C AS os\nFROM os\nCOPY --from=OS a b\nCOPY --from=0 a b"},
		{text: "FROM scratch\nCOPY --link --from=os:1 a b\nRUN --mount=type=bind,from=os:2,target=/a ls --from=os", want: "FROM scratch\nCOPY --link --from=os:1@A a b\nRUN --mount=type=bind,from=os:2@B,target=/a ls --from=os"},
		{text: "FROM scratch\nRUN python << 'A' <<-B\nfrom os import x\nA\nFROM os\n\tB\nFROM os:1", want: "FROM scratch\nRUN python << 'A' <<-B\nfrom os import x\nA\nFROM os\n\tB\nFROM os:1@A"},
		{text: "FROM scratch\nRUN echo $((1 << 2)) \\\n from os\nFROM os:1", want: "FROM scratch\nRUN echo $((1 << 2)) \\\n from os\nFROM os:1@A"},
		{text: fixed + "\n# FROM os\nFROM\nCOPY"},
		{text: "ARG V=1.2\nFROM os:${V%.*}", hasUnknown: true},
		{text: "FROM os:1${TARGETVARIANT:+x}", hasUnknown: true},
	} {
		references, hasUnknown := referencesOf(c.text, arguments, predefined)
		if c.want == "" {
			c.want = c.text
		}
		if got := string(withDigests([]byte(c.text), references, digests)); got != c.want || hasUnknown != c.hasUnknown {
			t.Errorf("%q:\ngot  %q, %t\nwant %q, %t", c.text, got, hasUnknown, c.want, c.hasUnknown)
		}
	}
}

func FuzzDigestsInADockerfile(f *testing.F) {
	f.Add("ARG A=os\nFROM ${A:-x} AS b\nRUN --mount=from=os <<E\nE\n")
	f.Fuzz(func(t *testing.T, text string) {
		references, _ := referencesOf(text, nil, nil)
		got := string(withDigests([]byte(text), references, map[string]digest.Digest{"os:latest": "A"}))
		if strings.Count(got, "\n") != strings.Count(text, "\n") {
			t.Errorf("%q has other lines: %q", text, got)
		}
	})
}
