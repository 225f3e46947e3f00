package files

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"weed/client"
	"weed/internal/cluster/address"
	"weed/internal/http/upload"
	"weed/internal/wire"
)

// UploadConfig says what to upload and how.
type UploadConfig struct {
	Files   []string // paths of regular files
	Dir     string   // a directory whose files are taken too, with all below; "" is none
	Include string   // pattern of filepath.Match for the base names below Dir, "" is all
	// MaxMB is the size in MiB above which a file is cut into chunks of that size; 0 never cuts.
	// If a server refuses that size, chunks of 16 MiB are tried.
	MaxMB int

	Collection  string
	Replication string // three digits xyz, "" is the masters' default
	TTL         string // "3m", "4h", "5d" …, "" is for ever
	DataCenter  string // that must have a copy; "" for any
}

// Uploaded is what became of one file.
type Uploaded struct {
	FileName string `json:"fileName"` // base name
	FileURL  string `json:"fileUrl,omitempty"`
	FID      string `json:"fid,omitempty"`
	Size     int64  `json:"size"` // bytes of the file
	Error    string `json:"error,omitempty"`
}

// Upload stores files: cfg.Files in their order, then those of cfg.Dir in the order of their paths. A
// pattern that is none, or a directory that cannot be read, is an error without results. Below cfg.Dir, links are
// followed only to files in the same tree. Any other link, and a special file, fails.
func Upload(ctx context.Context, c *client.Client, cfg UploadConfig) ([]Uploaded, error) {
	if cfg.MaxMB < 0 || cfg.MaxMB > 1<<20 {
		return nil, fmt.Errorf("%w: chunks of %d MB", client.ErrInvalid, cfg.MaxMB)
	}
	sources, err := cfg.sources()
	if err != nil {
		return nil, err
	}
	results := make([]Uploaded, len(sources))
	if err := c.FindMaster(ctx); err != nil {
		for i, s := range sources {
			results[i] = Uploaded{FileName: filepath.Base(s.path), Error: err.Error()}
		}
		return results, err
	}
	var mu sync.Mutex
	failed := 0
	each(len(sources), func(i int) {
		r := &results[i]
		r.FileName = filepath.Base(sources[i].path)
		err := sources[i].refusal
		if err == nil {
			err = uploadFile(ctx, c, &cfg, sources[i].path, r)
		}
		if err != nil {
			r.Error = err.Error()
			mu.Lock()
			failed++
			mu.Unlock()
		}
	})
	return results, outcome(ctx, failed, len(sources))
}

// A source is a file to upload.
type source struct {
	path    string
	refusal error // why the file is reported as failed without being opened; usually nil
}

// sources lists what is to be uploaded. Only Include leaves a file out: anything else that can't be uploaded gets a result with an error.
func (cfg *UploadConfig) sources() (all []source, err error) {
	for _, path := range cfg.Files {
		all = append(all, source{path: path})
	}
	if cfg.Dir == "" {
		return all, nil
	}
	dir := cfg.Dir
	if info, err := os.Stat(dir); err != nil {
		return nil, err
	} else if info.IsDir() {
		dir += string(filepath.Separator) // so that the walk enters a directory that is named by a link
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		match, err := filepath.Match(cmp.Or(cfg.Include, "*"), d.Name())
		next := source{path: path}
		if d.Type()&fs.ModeSymlink != 0 && path != dir {
			if target, err := os.Stat(path); err == nil && target.IsDir() {
				match = true // the pattern is for the files in that directory
			}
			next.refusal = checkLink(dir, path)
		}
		if match {
			all = append(all, next)
		}
		return err
	})
	return all, err
}

// checkLink accepts a link to a regular file below dir. A link that leads elsewhere could publish a file that the user has not chosen.
func checkLink(dir, link string) error {
	name, err := filepath.Rel(dir, link)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // nothing was written
	if info, err := root.Stat(name); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%w: %s was not followed, because it is not a relative link to a file in the same directory tree", client.ErrInvalid, link)
	}
	return nil
}

func (cfg *UploadConfig) assign() client.AssignOptions {
	return client.AssignOptions{Collection: cfg.Collection, Replication: cfg.Replication, TTL: cfg.TTL, DataCenter: cfg.DataCenter}
}

// safeChunkBytes is what a volume server takes by default, however little memory it has.
const safeChunkBytes = 16 << 20

func uploadFile(ctx context.Context, c *client.Client, cfg *UploadConfig, path string, r *Uploaded) (err error) {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // to open a pipe waits for somebody who writes to it
		return fmt.Errorf("%w: %s is not a regular file", client.ErrInvalid, path)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	if info, err = f.Stat(); err != nil {
		return err
	}
	r.Size = info.Size()
	b := client.Blob{Name: r.FileName, Mime: upload.TypeByName(path), ModTime: info.ModTime()}
	var s client.Submitted
	if chunkBytes := int64(cfg.MaxMB) << 20; chunkBytes > 0 && r.Size > chunkBytes {
		s, err = uploadChunks(ctx, c, cfg, f, r.Size, chunkBytes, b)
	} else {
		b.Reader, b.Size = io.NewSectionReader(f, 0, r.Size), r.Size
		s, err = c.Submit(ctx, cfg.assign(), &b)
	}
	if errors.Is(err, client.ErrTooLarge) && min(int64(cfg.MaxMB)<<20, r.Size) > safeChunkBytes {
		b.Reader, b.Size = nil, 0
		s, err = uploadChunks(ctx, c, cfg, f, r.Size, safeChunkBytes, b)
	}
	if err != nil {
		return err
	}
	r.FID, r.FileURL = s.FID, address.Base("", cmp.Or(s.PublicURL, s.URL))+"/"+s.FID
	return nil
}

// uploadChunks stores r in pieces and then the manifest, described by b, that holds them together. When it
// fails it deletes the pieces again, as far as it can.
func uploadChunks(ctx context.Context, c *client.Client, cfg *UploadConfig, r io.ReaderAt, size, chunkBytes int64, b client.Blob) (client.Submitted, error) {
	m := wire.Manifest{Name: b.Name, Mime: b.Mime, Size: size, Chunks: make([]wire.Chunk, (size+chunkBytes-1)/chunkBytes)}
	rest, giveUp := context.WithCancelCause(ctx) // of the chunks that have not begun
	defer giveUp(nil)
	each(len(m.Chunks), func(i int) {
		if rest.Err() != nil {
			return
		}
		offset := int64(i) * chunkBytes
		n := min(chunkBytes, size-offset)
		s, err := c.Submit(ctx, cfg.assign(), &client.Blob{
			Name: fmt.Sprintf("%s-%d", b.Name, i+1), Mime: "application/octet-stream",
			Reader: io.NewSectionReader(r, offset, n), Size: n,
		})
		if err != nil {
			// The others are in vain, but one that is broken off may be stored all the same, under a fid that
			// nobody gets to know.
			giveUp(fmt.Errorf("chunk %d: %w", i+1, err))
			return
		}
		m.Chunks[i] = wire.Chunk{FID: s.FID, Offset: offset, Size: n}
	})
	err := context.Cause(rest)
	var s client.Submitted
	if err == nil {
		if b.Data, err = json.Marshal(m); err == nil {
			b.Mime, b.Manifest = "application/json", true
			s, err = c.Submit(ctx, cfg.assign(), &b)
		}
	}
	if err != nil {
		err = errors.Join(err, dropChunks(context.WithoutCancel(ctx), c, m.Chunks))
	}
	return s, err
}

// dropChunks deletes what a failed upload has left.
func dropChunks(ctx context.Context, c *client.Client, chunks []wire.Chunk) error {
	var fids []string
	for _, ch := range chunks {
		if ch.FID != "" {
			fids = append(fids, ch.FID)
		}
	}
	for _, r := range c.DeleteMany(ctx, fids) {
		if r.Err != nil && !errors.Is(r.Err, client.ErrNotFound) {
			return fmt.Errorf("a chunk is left behind: %w", r.Err)
		}
	}
	return nil
}
