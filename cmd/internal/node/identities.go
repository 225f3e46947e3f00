package node

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"weed/cmd/internal/cli"
	"weed/s3"
	"weed/s3/access"
)

// KeyVariables are pairs of environment variables that hold a key: those of AWS, and those of MinIO.
var KeyVariables = [][2]string{{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"}, {"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}}

// An identityLoader holds the identities of a server's own configuration: those of -s3.config and of the environment, and the first key
// of a gateway without a secret. A nil loader has no identities.
type identityLoader struct {
	file         string // "" for none
	flag         string // that names the file
	ignoreAwsKey bool

	loaded atomic.Pointer[access.Identities]

	mu       sync.Mutex // serializes changes of loaded
	firstKey *s3.Key
}

// current returns the identities that are in effect. A reload replaces them as a whole.
func (l *identityLoader) current() *access.Identities {
	if l == nil {
		return nil
	}
	return l.loaded.Load()
}

// HasKeys reports whether anybody can sign a request with the current identities.
func (l *identityLoader) HasKeys() bool { return l.current().HasKeys() }

// reload reads the file and the environment. After an error, the identities are unchanged.
func (l *identityLoader) reload() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.readFile()
	if err != nil {
		return err
	}
	for _, names := range KeyVariables {
		key, secret := os.Getenv(names[0]), os.Getenv(names[1])
		if key == "" && secret == "" || l.ignoreAwsKey && names == KeyVariables[0] {
			continue
		}
		if err := next.AddAdmin(key, secret); err != nil {
			return fmt.Errorf("%s and %s: %w", names[0], names[1], err)
		}
	}
	if l.firstKey != nil {
		if err := next.AddAdmin(l.firstKey.AccessKey, l.firstKey.Secret); err != nil {
			return fmt.Errorf("%s: %w", keyFile, err)
		}
	}
	l.loaded.Store(next)
	return nil
}

func (l *identityLoader) readFile() (*access.Identities, error) {
	if l.file == "" {
		return access.NewIdentities(), nil
	}
	file, err := os.Open(l.file)
	if err != nil {
		return nil, cli.BadValue(l.flag, err)
	}
	defer file.Close() //nolint:errcheck // it is only read
	identities, err := access.ReadIdentities(file)
	if err != nil {
		return nil, cli.BadValue(l.flag, fmt.Errorf("%s: %w", l.file, err))
	}
	return identities, nil
}

// addFirstKey adds an administrator's key that outlasts reloads. It must be called before the gateway serves.
func (l *identityLoader) addFirstKey(key s3.Key) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.firstKey = &key
	return l.current().AddAdmin(key.AccessKey, key.Secret)
}
