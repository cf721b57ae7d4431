package recovery

import (
	"encoding/base64"
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

const testKey = "SHBKUP-1-hunter2hunter2hunter2hunter2hunter2hunter2A"

func sample() File {
	return File{
		Cluster: "c1", Repository: "s3:s3.example.com/backups", Password: "hunter2",
		Credentials: "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=hunter2\n", BackupKey: testKey,
	}
}

func marshal(t *testing.T, f File) string {
	t.Helper()
	data, err := f.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestEveryPasswordSurvives(t *testing.T) {
	for _, password := range []string{"0123", "1e5", "null", "yes", "a: #b\n", " a\r\n", "\ufeffé", "\xff\xfea\x00", strings.Repeat("long word ", 30)} {
		want := sample()
		want.Password = password
		got, err := Read("-", strings.NewReader(marshal(t, want)))
		if got != want {
			t.Errorf("%q: got %+v, %v", password, got, err)
		}
		if sent, _ := base64.StdEncoding.DecodeString(got.Rebuild().PasswordBase64); string(sent) != password {
			t.Errorf("%q: the request has %q", password, sent)
		}
	}
}

func TestSaveReplacesOnlyWhatItRepeats(t *testing.T) {
	path := filepath.Join(t.TempDir(), DefaultName)
	newKeys, otherCluster, otherPassword := sample(), sample(), sample()
	newKeys.Credentials = "AWS_ACCESS_KEY_ID=new\n"
	otherCluster.Cluster = "c2"
	otherPassword.Password = "other"
	if err := errors.Join(sample().Save(path), newKeys.Save(path)); err != nil {
		t.Fatal(err)
	}
	if otherCluster.Save(path) == nil || otherPassword.Save(path) == nil {
		t.Error("a file that opens other backups was replaced")
	}
	if got, err := Load(path); got != newKeys {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestFileAsWindowsSavesIt(t *testing.T) {
	text := "\ufeff" + strings.ReplaceAll(marshal(t, sample()), "\n", "\r\n")
	if got, err := Read("-", strings.NewReader(text)); got != sample() {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestErrorsQuoteNoSecret(t *testing.T) {
	good := marshal(t, sample())
	edit := func(old, text string) string { return strings.Replace(good, old, text, 1) }
	for text, want := range map[string]string{
		"":                                 "it is empty",
		"hunter2":                          "not a file from",
		good + "---\n" + good:              "several YAML documents",
		good + "hunter2: x\n":              "unknown key",
		good + "password: hunter2\n":       "password is set twice",
		edit("backup_key: "+testKey, ""):   "backup_key is missing",
		edit(testKey, testKey[:30]):        "backup_key is incomplete",
		edit(": hunter2", ":"):             "password is missing",
		edit(": hunter2", ": [hunter2]"):   "password must be text",
		edit(": hunter2", ": *hunter2"):    "invalid YAML",
		edit("KEY=hunter2", "KEY hunter2"): "line 2 of credentials",
	} {
		_, err := Read("-", strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
