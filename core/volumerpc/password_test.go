package volumerpc

import "testing"

func TestPasswordFilesAreReadAsResticReadsThem(t *testing.T) {
	for name, c := range map[string]struct{ file, password, filePassword string }{
		"plain":           {"pw\n", "pw", ""},
		"CRLF":            {" pw\r\n", "pw", ""},
		"byte order mark": {"\ufeffpw\r\n", "\ufeffpw", "pw"},
		"UTF-16 LE":       {"\xff\xfep\x00w\x00\r\x00\n\x00", "pw", ""},
		"UTF-16 BE":       {"\xfe\xff\x00p\x00w\x00\n", "pw", ""},
		"Latin-1":         {"p\xe4\n", "p\xe4", "p\xe4"},
	} {
		var r Repository
		if err := r.SetPassword([]byte(c.file), "the file"); err != nil || r.Password != c.password || string(r.FilePassword) != c.filePassword {
			t.Errorf("%s: got %q and %q, %v", name, r.Password, r.FilePassword, err)
		}
	}
	for _, file := range []string{"", "\ufeff\r\n", "p\x00w\x00"} {
		if err := new(Repository).SetPassword([]byte(file), "the file"); err == nil {
			t.Errorf("%q is accepted", file)
		}
	}
}
