package imagebuild

import "testing"

func TestWhichDockerfilesNeedBuildKit(t *testing.T) {
	for text, want := range map[string]bool{
		"RUN --mount=type=cache,target=/c make":       true,
		"run \\\r\n  # why\r\n  --network=none make":  true,
		"COPY --from=a --chmod=755 a b":               true,
		"ADD --link a b":                              true,
		"RUN <<EOF\nmake\nEOF":                        true,
		"RUN cat <<-'END' >f\nEND":                    true,
		"ARG TARGETARCH":                              true,
		"FROM --platform=$BUILDPLATFORM golang":       true,
		"# syntax=docker/dockerfile:1\nRUN make":      false,
		"# RUN --mount=type=cache":                    false,
		"COPY --from=a --chown=1 a b":                 false,
		"RUN apt-get install \\\n  --yes a":           false,
		"RUN echo $((1<<n)) && cat <<<text":           false,
		"ARG MY_TARGETOS\nRUN rsync --chmod=644 a b/": false,
	} {
		if got := needsBuildKit([]byte("FROM web:1\n" + text + "\n")); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}
