package tasksocket

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// tokenSocket grants nothing without a token. It does not need the helper process, because
// its clients retry until Reconnect has mounted that of the next daemon.
const tokenSocket = "token.sock"

// TokenSocket returns the socket that serves Config.TokenAPI, ready to be mounted.
func (s *Server) TokenSocket() (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := filepath.Join(s.dir, tokenSocket)
	if s.token != nil {
		return path, nil
	}
	file, err := listen(s.dir, tokenSocket)
	if err != nil {
		return "", err
	}
	if err := os.Chmod(path, 0o666); err != nil {
		file.Close()
		return "", fmt.Errorf("set the permissions of %s: %w", path, err)
	}
	serving, stop := context.WithCancel(s.ctx)
	s.token = &sockets{files: []*os.File{file}, stopServers: stop, stopSupervisor: func() {}}
	s.token.servers.Go(func() { s.keepAccepting(serving, tokenSocket, file, s.cfg.TokenAPI) })
	return path, nil
}
