package imagearchive

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"
)

// withChecksums repairs the headers of a mutated archive, which would otherwise be refused at once.
func withChecksums(archive []byte) []byte {
	const checksumAt, magicAt = 148, 257
	archive = bytes.Clone(archive)
	for block := range slices.Chunk(archive, blockBytes) {
		if len(block) < blockBytes || !bytes.HasPrefix(block[magicAt:], []byte("ustar")) {
			continue
		}
		copy(block[checksumAt:], "        ")
		total := 0
		for _, b := range block {
			total += int(b)
		}
		copy(block[checksumAt:], fmt.Sprintf("%06o\x00", total))
	}
	return archive
}

func FuzzSpool(f *testing.F) {
	f.Add(archiveOf(f, file{"a", "a"}, file{"b", "->a"}, file{manifestFile, `[{"Layers":["a","b"]}]`}).Bytes())
	sizedLink := archiveOf(f, file{manifestFile, "[{}]"}, file{"b", "->a"}).Bytes()
	const sizeAt = 124
	copy(sizedLink[2*blockBytes+sizeAt:], "00000100000")
	f.Add(sizedLink)
	f.Add(archiveOf(f, file{manifestFile, "[{}]"}).Bytes()[:blockBytes+len("[{}]")])
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, input []byte) {
		input = withChecksums(input)
		a, err := Spool(dir, bytes.NewReader(input))
		if err != nil {
			return
		}
		defer a.Close()
		for layers := range 3 {
			archive, size := a.Without(layers)
			content, err := io.ReadAll(archive)
			if err != nil || int64(len(content)) != size {
				t.Fatalf("without %d layers: read %d of %d bytes, %v", layers, len(content), size, err)
			}
			got := namesIn(bytes.NewReader(content))
			if want := namesIn(bytes.NewReader(input)); layers == 0 && got != want {
				t.Errorf("the whole archive has %q, want %q", got, want)
			}
		}
	})
}

func FuzzRestrict(f *testing.F) {
	const own, foreign = "own layer", "another stack's layer"
	zipped := gzipped(f, "new")
	f.Add(archiveOf(f, append(layout(config(own, "new"), own, zipped), file{"l", zipped})...).Bytes())
	f.Add(archiveOf(f, file{manifestFile, "[]"}, file{"c", config(foreign)}, file{"l", "->c"}).Bytes())
	isOwn := func(digest string) bool { return digest == sum(own) }
	f.Fuzz(func(t *testing.T, input []byte) {
		var out bytes.Buffer
		layers, err := Restrict(&out, bytes.NewReader(withChecksums(input)), isOwn)
		if err != nil {
			return
		}
		if slices.Contains(layers, sum(foreign)) {
			t.Error("the sender got a foreign layer")
		}
		if _, err := Restrict(io.Discard, &out, isOwn); err != nil {
			t.Errorf("the engine gets an archive that is refused: %v", err)
		}
	})
}
