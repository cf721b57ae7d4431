package volumerpc

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"shoal/api/volumespec"
)

// dataLineBytes is how much of an archive one line of a response carries.
const dataLineBytes = 256 << 10

// FileAgent extends an Agent with access to single files.
type FileAgent interface {
	// ListFiles sets only the Files of its result, and Truncated.
	ListFiles(context.Context, FilesRequest) (volumespec.FileList, error)
	// ReadFiles writes a tar archive with the parents of Path, Path itself and all that is below it. Names start
	// at the root of the volume. The archive has its end marker only if it is complete.
	ReadFiles(context.Context, FilesRequest, io.Writer) error
	// RestoreFiles writes the same files to Into, replacing each atomically. It is the only call that writes to an active location.
	// It changes nothing if they do not fit, or if one of their directories is a link or a file in Into.
	RestoreFiles(context.Context, FilesRequest, Report) (Result, error)
	// AnonymousData returns what the removal of a container would delete. The container need not be a task.
	AnonymousData(ctx context.Context, containerID string) ([]volumespec.AnonymousData, error)
}

// FilesRequest names a path in a snapshot on the called node or, with a BackupID, in a backup.
type FilesRequest struct {
	Path       string              // clean and relative; "." is the root
	Snapshot   volumespec.Location `json:",omitzero"`
	Repository Repository          `json:",omitzero"`
	BackupID   string              `json:",omitempty"`
	Into       volumespec.Location `json:",omitzero"`
	// Trash gets the files of Into that are replaced by other content. It exists afterwards only if there are any.
	// Version 1.2.0 neither sets nor reads it.
	Trash volumespec.Location `json:",omitzero"`
}

func fileMethods(a FileAgent) map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"anonymous-data": query(func(ctx context.Context, containerID string) (anonymousData, error) {
			list, err := a.AnonymousData(ctx, containerID)
			return anonymousData{list}, err
		}),
		"list-files":    query(a.ListFiles),
		"restore-files": stream(a.RestoreFiles),
		"read-files": func(w http.ResponseWriter, r *http.Request) {
			change(func(ctx context.Context, request FilesRequest) error {
				out := bufio.NewWriterSize(dataLines{json.NewEncoder(w)}, dataLineBytes)
				if err := a.ReadFiles(ctx, request, out); err != nil {
					return err
				}
				return out.Flush()
			})(w, r)
		},
	}
}

// dataLines sends bytes as lines, so that an error can still follow them.
type dataLines struct{ encoder *json.Encoder }

func (d dataLines) Write(p []byte) (int, error) {
	if err := d.encoder.Encode(line[none]{Data: p}); err != nil {
		return 0, err
	}
	return len(p), nil
}

// ListFiles implements FileAgent.
func (c *Client) ListFiles(ctx context.Context, r FilesRequest) (volumespec.FileList, error) {
	return call[volumespec.FileList](ctx, c, "list-files", r, nil)
}

// ReadFiles implements FileAgent.
func (c *Client) ReadFiles(ctx context.Context, r FilesRequest, w io.Writer) error {
	_, err := callWithData[none](ctx, c, "read-files", r, nil, w)
	return err
}

// RestoreFiles implements FileAgent.
func (c *Client) RestoreFiles(ctx context.Context, r FilesRequest, report Report) (Result, error) {
	return call[Result](ctx, c, "restore-files", r, report)
}

// AnonymousData implements FileAgent.
func (c *Client) AnonymousData(ctx context.Context, containerID string) ([]volumespec.AnonymousData, error) {
	list, err := call[anonymousData](ctx, c, "anonymous-data", containerID, nil)
	return list.Volumes, err
}
