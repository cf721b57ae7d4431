package main

import (
	"bufio"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

// change is a line of the file: a new table, or a row of one.
type change struct {
	Table string
	Row   json.RawMessage `json:",omitempty"`
}

// store keeps tables of rows in memory and every change in a file. A row that
// was acknowledged is on the disk.
type store struct {
	mu     sync.Mutex
	file   *os.File
	tables map[string][]json.RawMessage
}

func openStore(dir string) (*store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(dir, "guestbook.jsonl"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	s := &store{file: file, tables: map[string][]json.RawMessage{}}
	if err := s.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", file.Name(), err), file.Close())
	}
	return s, nil
}

// load reads the changes. A last line without an end was never acknowledged: the
// next one takes its place.
func (s *store) load() error {
	end := int64(0)
	for lines := bufio.NewReader(s.file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		var c change
		if err := json.Unmarshal(line, &c); err != nil {
			return fmt.Errorf("at byte %d: %w", end, err)
		}
		s.apply(c)
		end += int64(len(line))
	}
	if err := s.file.Truncate(end); err != nil {
		return err
	}
	_, err := s.file.Seek(end, io.SeekStart)
	return err
}

func (s *store) apply(c change) {
	rows := s.tables[c.Table]
	if c.Row != nil {
		rows = append(rows, c.Row)
	}
	s.tables[c.Table] = rows
}

func (s *store) write(c change) error {
	line, err := json.Marshal(c)
	if err != nil {
		return err
	}
	if _, err := s.file.Write(append(line, '\n')); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	s.apply(c)
	return nil
}

func (s *store) close() { _ = s.file.Close() } // every line is on the disk

var errNoTable = errors.New("no such table: run migrate")

// create makes a table unless it is there.
func (s *store) create(table string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.tables[table]; ok {
		return nil
	}
	return s.write(change{Table: table})
}

func (s *store) insert(table string, row json.RawMessage) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.tables[table]; !ok {
		return errNoTable
	}
	return s.write(change{table, row})
}

func (s *store) rows(table string) ([]json.RawMessage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rows, ok := s.tables[table]
	if !ok {
		return nil, errNoTable
	}
	return append([]json.RawMessage{}, rows...), nil
}

// newDB answers those who know the password, and everybody who asks how it is.
func newDB(s *store, password string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", func(http.ResponseWriter, *http.Request) {})
	add := func(pattern string, do func(w http.ResponseWriter, r *http.Request) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			_, given, _ := r.BasicAuth()
			if subtle.ConstantTimeCompare([]byte(given), []byte(password)) != 1 {
				http.Error(w, "wrong password", http.StatusUnauthorized)
				return
			}
			switch err := do(w, r); {
			case errors.Is(err, errNoTable):
				http.Error(w, err.Error(), http.StatusNotFound)
			case err != nil:
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
	}
	add("PUT /{table}", func(_ http.ResponseWriter, r *http.Request) error { return s.create(r.PathValue("table")) })
	add("POST /{table}", func(w http.ResponseWriter, r *http.Request) error {
		var row json.RawMessage
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&row); err != nil {
			return err
		}
		return s.insert(r.PathValue("table"), row)
	})
	add("GET /{table}", func(w http.ResponseWriter, r *http.Request) error {
		rows, err := s.rows(r.PathValue("table"))
		if err == nil {
			answer(w, rows)
		}
		return err
	})
	return mux
}

// migrate makes the tables that this version of the application needs.
func migrate(ctx context.Context, db client) error {
	if err := db.do(ctx, http.MethodPut, "/entries", nil, nil); err != nil {
		return err
	}
	fmt.Println("created table entries")
	return nil
}
