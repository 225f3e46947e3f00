package shell

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"weed/client"
	"weed/client/filer"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/ops/seaweed"
	"weed/s3/access"
)

type fsMetaSave struct {
	output
	file string
	path string
}

func (c *fsMetaSave) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.file, "o", "file", "The file to write. An existing file is replaced.", nil)
}

func (c *fsMetaSave) Check(args []string) (err error) {
	if c.file == "" {
		return usageErrorf("-o is needed: the file to write")
	}
	c.path, err = onePath(args, "/")
	return err
}

func (c *fsMetaSave) Run(ctx context.Context, e *Env) (err error) {
	lines, err := e.Filer.Entries(ctx, path.Clean(c.path))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lines.Close()) }()
	saved, err := saveLines(c.file, lines)
	if err != nil {
		return err
	}
	return c.print(e, struct {
		File    string `json:"file"`
		Entries int    `json:"entries"`
	}{c.file, saved}, func(w io.Writer) {
		fmt.Fprintf(w, "%s saved to %s.\n", count(saved, "entry", "entries"), c.file)
	})
}

// lineCounter counts the line ends that are written to it.
type lineCounter int

func (l *lineCounter) Write(b []byte) (int, error) {
	*l += lineCounter(bytes.Count(b, []byte{'\n'}))
	return len(b), nil
}

// saveLines writes lines to a file that appears, durable, when it is complete, and returns their number. It replaces
// regular files only.
func saveLines(name string, lines io.Reader) (saved int, err error) {
	// The file would take the place of a device, or of a link such as /dev/stdout.
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s exists and is not a regular file: name another one", name)
	}
	var counter lineCounter
	err = vfs.Publish(name, 0o600, func(w io.Writer) error {
		_, err := io.Copy(io.MultiWriter(w, &counter), lines)
		return err
	})
	return int(counter), err
}

type fsMetaLoad struct {
	output
	consent
	file string
}

func (c *fsMetaLoad) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *fsMetaLoad) Check(args []string) (err error) {
	c.file, err = oneArg(args, "a file is")
	return err
}

func (c *fsMetaLoad) Run(ctx context.Context, e *Env) (err error) {
	file, err := os.Open(c.file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	plan := fmt.Sprintf("This replaces the files at %s that %s names. It has no contents: a file that was changed or deleted since it was saved may be unreadable afterwards", e.Filer.Address(), c.file)
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	loaded, err := load(ctx, e, file)
	if err != nil {
		return err
	}
	err = c.print(e, loaded, func(w io.Writer) {
		fmt.Fprintf(w, "%s and %s loaded.\n", count(loaded.Files, "file"), count(loaded.Directories, "directory", "directories"))
	})
	if err == nil && loaded.Failed > 0 {
		err = fmt.Errorf("%s not loaded, or only in part; the first: %s", count(loaded.Failed, "entry", "entries"), loaded.FirstError)
	}
	return err
}

// load has the filer take the entries of a file, which it or SeaweedFS has saved.
func load(ctx context.Context, e *Env, file io.ReadSeeker) (filer.Loaded, error) {
	in := bufio.NewReader(file)
	if head, _ := in.Peek(4); !seaweed.Is(head) {
		return e.Filer.Load(ctx, in)
	}
	lines, w := io.Pipe()
	var report seaweed.Report
	converted := make(chan error, 1)
	go func() {
		var err error
		report, err = seaweed.Convert(ctx, file, w, seaweed.Options{Blobs: blobs{e.Client}, CheckPolicy: access.CheckPolicy,
			Refused: func(why string) { fmt.Fprintln(e.Err, why) }})
		_ = w.CloseWithError(err) // nil is the end
		converted <- err
	}()
	loaded, err := e.Filer.Load(ctx, lines)
	_ = lines.CloseWithError(err) // so that nobody waits for a filer that has given up
	if cause := <-converted; cause != nil && !errors.Is(cause, io.ErrClosedPipe) && !errors.Is(cause, err) {
		return loaded, cause
	}
	if err == nil && len(report.IAM) > 0 {
		users, failed := importUsers(ctx, e, report.IAM, false)
		if users.write(e.Err); failed != nil {
			report.Refused, report.FirstRefusal = report.Refused+1, failed.Error()
		}
	}
	if report.Refused > 0 {
		if loaded.Failed += report.Refused; loaded.FirstError == "" {
			loaded.FirstError = report.FirstRefusal
		}
	}
	return loaded, err
}

// blobs are those to which the entries of SeaweedFS refer, and new ones for what it does not keep in blobs.
type blobs struct{ client *client.Client }

func (b blobs) Get(ctx context.Context, fid string) ([]byte, error) {
	return b.client.GetBytes(ctx, fid, nil)
}

func (b blobs) Put(ctx context.Context, content []byte, ttl blob.TTL) (string, error) {
	to, err := b.client.Assign(ctx, client.AssignOptions{TTL: ttl.String()})
	if err != nil {
		return "", err
	}
	_, err = b.client.UploadTo(ctx, to.URL, to.FID, &client.Blob{Data: content, TTL: ttl.String()})
	return to.FID, err
}
