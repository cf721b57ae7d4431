// Package recovery reads and writes the recovery file, which has all that is needed to rebuild a cluster from its
// backups.
package recovery

import (
	"encoding/base64"
	"fmt"

	"go.yaml.in/yaml/v4"

	"shoal/api/volumespec"
)

// DefaultName is the name of the file unless the user chooses another.
const DefaultName = volumespec.RecoveryFileName

// File is the content of a recovery file. It holds secrets: never log it.
type File struct {
	Cluster    string `yaml:"cluster"`    // ID
	Repository string `yaml:"repository"` // URL
	// Password is the content of the password's secret, which need not be UTF-8.
	Password string `yaml:"password"`
	// Credentials has lines such as AWS_ACCESS_KEY_ID=VALUE. A directory has none.
	Credentials string `yaml:"credentials,omitempty"`
	// BackupKey decrypts the cluster's state. It is required and last, so that a truncated file is rejected.
	BackupKey string `yaml:"backup_key"`
}

// Rebuild returns the request that restores the newest state in the repository.
func (f File) Rebuild() volumespec.Rebuild {
	return volumespec.Rebuild{
		Cluster:        f.Cluster,
		URL:            f.Repository,
		Password:       f.Password,
		PasswordBase64: base64.StdEncoding.EncodeToString([]byte(f.Password)),
		Credentials:    f.Credentials,
		Key:            f.BackupKey,
	}
}

const header = `# The recovery file of a shoal cluster. It opens all backups, including the cluster's secrets.
# Keep it outside the cluster and out of Git, for example in a password manager.
#
# Rebuild the cluster on new hosts:
#   shoal cluster create --from ` + DefaultName + ` USER@HOST...
`

// Marshal returns the text of the file.
func (f File) Marshal() ([]byte, error) {
	body, err := yaml.Dump(f, yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err != nil {
		return nil, fmt.Errorf("encode the recovery file: %w", err)
	}
	return append([]byte(header), body...), nil
}
