package volumerpc

import (
	"context"
	"net/http"
	"time"

	"shoal/api/volumespec"
)

// MaxStateBytes limits the compressed state of a cluster in a repository.
const MaxStateBytes = 128 << 20

// Archiver extends an Agent with what stored repositories need.
type Archiver interface {
	// OpenRepository checks that a repository is writable. It initializes a missing one as Backup does.
	OpenRepository(context.Context, OpenRequest) error
	// ProbeRepository reads a repository and writes a lock to it. It initializes nothing.
	ProbeRepository(context.Context, Repository) (Probe, error)
	// Catalog lists the backups of volumes, cluster states and images.
	Catalog(context.Context, Repository) (Catalog, error)
	// Forget removes backups. It is ErrUnavailable while the repository is locked.
	Forget(context.Context, ForgetRequest) error
	// StartGeneration records a generation.
	StartGeneration(context.Context, GenerationRequest) error
	// StoreState stores a cluster's state and reads it back.
	StoreState(context.Context, StateRequest) (Result, error)
	// LoadState returns what StoreState has stored. Damage is ErrDataLoss.
	LoadState(context.Context, ArchiveRequest) ([]byte, error)
	// StoreImage stores an image and reads it back. It is ErrNotFound if the node lacks the image.
	StoreImage(context.Context, ArchiveRequest) error
	// VerifyImage reads a stored image to its end. Damage is ErrDataLoss.
	VerifyImage(context.Context, ArchiveRequest) error
	// LoadImage gives the engine a stored image, and reports whether other nodes can fetch it there.
	LoadImage(context.Context, ArchiveRequest) (bool, error)
	// CheckData runs a command on restored data. It is ErrDataLoss if the command fails.
	CheckData(context.Context, CheckRequest) error
}

// Origin says who created a backup, so that retention removes nobody else's.
type Origin struct {
	Cluster string `json:",omitempty"` // see Generation.Tag
	Series  string `json:",omitempty"` // unset for a manual backup
}

// Catalog is the content of a repository, oldest first.
type Catalog struct{ Entries []Entry }

// Entry is a backup of a volume, of a cluster's state or of an image.
type Entry struct {
	volumespec.Backup
	Series string   `json:",omitempty"`
	Image  string   `json:",omitempty"` // ID of the image that it holds
	Needs  []string `json:",omitempty"` // IDs of the images that a state uses
}

// OpenRequest names a repository. Init is that of BackupRequest.
type OpenRequest struct {
	Repository Repository
	Init       bool `json:",omitempty"`
}

// Probe is what a node has found at the URL of a repository.
type Probe struct {
	ID            string `json:",omitempty"` // unset if the repository is missing or has another password
	WrongPassword bool   `json:",omitempty"`
	Local         bool   `json:",omitempty"` // the URL is a directory on the node's own disk
}

// ForgetRequest names backups to remove.
type ForgetRequest struct {
	Repository Repository
	BackupIDs  []string
	Prune      bool `json:",omitempty"` // also delete the data that no backup uses
	// Full makes a prune begin with the data that can be deleted without writing any.
	Full bool `json:",omitempty"`
}

// StateRequest carries a cluster's state, encrypted with a key that the node does not get.
type StateRequest struct {
	Repository Repository
	Origin     Origin
	Data       []byte
	TakenAt    time.Time
	Needs      []string `json:",omitempty"`
}

// ArchiveRequest names a state or an image.
type ArchiveRequest struct {
	Repository Repository
	Origin     Origin `json:",omitzero"`  // to store it
	BackupID   string `json:",omitempty"` // to read it
	Image      string `json:",omitempty"`
}

// CheckRequest describes a container without a network that mounts an inactive location at Target.
type CheckRequest struct {
	Location volumespec.Location
	Image    string
	Command  []string
	Target   string
	User     string `json:",omitempty"`
	Memory   int64  `json:",omitempty"`
	NanoCPUs int64  `json:",omitempty"`
	// Others are mounted too.
	Others []CheckMount `json:",omitempty"`
}

// CheckMount is another volume of the backup's set.
type CheckMount struct {
	Location volumespec.Location
	Target   string
}

func archiverMethods(a Archiver) map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"open-repository":  change(a.OpenRepository),
		"probe":            query(a.ProbeRepository),
		"catalog":          query(a.Catalog),
		"forget":           change(a.Forget),
		"store-state":      query(a.StoreState),
		"load-state":       query(a.LoadState),
		"store-image":      change(a.StoreImage),
		"verify-image":     change(a.VerifyImage),
		"load-image":       query(a.LoadImage),
		"check-data":       change(a.CheckData),
		"start-generation": change(a.StartGeneration),
	}
}

// OpenRepository implements Archiver.
func (c *Client) OpenRepository(ctx context.Context, r OpenRequest) error {
	return c.change(ctx, "open-repository", r)
}

// ProbeRepository implements Archiver.
func (c *Client) ProbeRepository(ctx context.Context, r Repository) (Probe, error) {
	return call[Probe](ctx, c, "probe", r, nil)
}

// Catalog implements Archiver.
func (c *Client) Catalog(ctx context.Context, r Repository) (Catalog, error) {
	return call[Catalog](ctx, c, "catalog", r, nil)
}

// Forget implements Archiver.
func (c *Client) Forget(ctx context.Context, r ForgetRequest) error {
	return c.change(ctx, "forget", r)
}

// StartGeneration implements Archiver.
func (c *Client) StartGeneration(ctx context.Context, r GenerationRequest) error {
	return c.change(ctx, "start-generation", r)
}

// StoreState implements Archiver.
func (c *Client) StoreState(ctx context.Context, r StateRequest) (Result, error) {
	return call[Result](ctx, c, "store-state", r, nil)
}

// LoadState implements Archiver.
func (c *Client) LoadState(ctx context.Context, r ArchiveRequest) ([]byte, error) {
	return call[[]byte](ctx, c, "load-state", r, nil)
}

// StoreImage implements Archiver.
func (c *Client) StoreImage(ctx context.Context, r ArchiveRequest) error {
	return c.change(ctx, "store-image", r)
}

// VerifyImage implements Archiver.
func (c *Client) VerifyImage(ctx context.Context, r ArchiveRequest) error {
	return c.change(ctx, "verify-image", r)
}

// LoadImage implements Archiver.
func (c *Client) LoadImage(ctx context.Context, r ArchiveRequest) (bool, error) {
	return call[bool](ctx, c, "load-image", r, nil)
}

// CheckData implements Archiver.
func (c *Client) CheckData(ctx context.Context, r CheckRequest) error {
	return c.change(ctx, "check-data", r)
}
