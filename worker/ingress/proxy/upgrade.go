package proxy

import "io"

// upgradeBufferBytes is held for each direction for as long as a WebSocket is open. io.Copy would take 32 KiB.
const upgradeBufferBytes = 8 << 10

// upgradedConn is the task's side of a connection that has switched protocols.
type upgradedConn struct{ io.ReadWriteCloser }

func (c upgradedConn) WriteTo(client io.Writer) (int64, error) { return copyUpgraded(client, c) }

func (c upgradedConn) ReadFrom(client io.Reader) (int64, error) { return copyUpgraded(c, client) }

func (c upgradedConn) CloseWrite() error { return closeWrite(c.ReadWriteCloser) }

// copyUpgraded hides the WriteTo and ReadFrom methods, which would bypass its buffer.
func copyUpgraded(to io.Writer, from io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, upgradeBufferBytes))
}
