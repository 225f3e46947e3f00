// Command image packs the weed binary as a container image: a tar file that "docker load", "podman load" and
// "skopeo copy oci-archive:" take. There is nothing else in it but what TLS and the user need, so it has no shell.
//
// It is a module of its own, which keeps its libraries out of weed.
package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// user is the number of the user that weed runs as. /data belongs to it, and so does a new volume that is mounted there.
const user = 65532

type options struct {
	binary, certificates, arch, version, out string
	made                                     time.Time
}

func main() {
	log.SetFlags(0)
	var o options
	flag.StringVar(&o.binary, "binary", "", "the weed `file`, linked statically")
	flag.StringVar(&o.certificates, "certificates", "/etc/ssl/certs/ca-certificates.crt", "a PEM `file` of the authorities that weed trusts as a client")
	flag.StringVar(&o.arch, "arch", "", "the architecture, in Go's words")
	flag.StringVar(&o.version, "version", "", "the version, which is the tag")
	flag.StringVar(&o.out, "out", "", "the tar `file` to write")
	seconds := flag.Int64("time", 0, "the time of all files, in `seconds` since 1970, so that each build gives the same image")
	flag.Parse()
	o.made = time.Unix(*seconds, 0).UTC()
	if err := o.write(); err != nil {
		log.Fatal(err)
	}
}

func (o *options) write() error {
	content, err := o.layer()
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
		tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(mutate.MediaType(mutate.ConfigMediaType(empty.Image, types.OCIConfigJSON), types.OCIManifestSchema1), layer)
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: "linux", Architecture: o.arch, Created: v1.Time{Time: o.made},
		RootFS: rootFS(image),
		Config: v1.Config{
			User:       fmt.Sprint(user),
			WorkingDir: "/", // so that the shell finds the secret, in data
			Volumes:    map[string]struct{}{"/data": {}},
			Entrypoint: []string{"/usr/bin/weed"},
			// -readTokens closes all ports with the secret that the first start makes.
			Cmd: []string{"server", "-dir=/data", "-filer", "-s3", "-ip.bind=0.0.0.0", "-readTokens"},
			Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "/usr/bin/weed", "health"},
				Interval: 10 * time.Second, Timeout: 5 * time.Second, StartPeriod: time.Minute, Retries: 3},
			Env:          []string{"PATH=/usr/bin"},
			ExposedPorts: map[string]struct{}{"8333/tcp": {}, "8888/tcp": {}, "9333/tcp": {}},
			Labels:       map[string]string{"org.opencontainers.image.version": o.version, "org.opencontainers.image.licenses": "Apache-2.0"},
		},
	})
	if err != nil {
		return err
	}
	return o.save(image)
}

func rootFS(image v1.Image) v1.RootFS {
	config, err := image.ConfigFile()
	if err != nil {
		log.Fatal(err)
	}
	return config.RootFS
}

// layer is the file system: the binary, the authorities, the user and the directory of the data.
func (o *options) layer() ([]byte, error) {
	weed, err := os.ReadFile(o.binary)
	if err != nil {
		return nil, err
	}
	authorities, err := os.ReadFile(o.certificates)
	if err != nil {
		return nil, err
	}
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	for _, f := range []struct {
		name string
		mode fs.FileMode
		data []byte
		own  bool
	}{
		{name: "data/", mode: 0o750, own: true},
		{name: "tmp/", mode: 0o1777},
		{name: "etc/passwd", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:0::/:\nweed:x:%d:%d::/data:\n", user, user)},
		{name: "etc/group", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:\nweed:x:%d:\n", user)},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: authorities},
		{name: "usr/bin/weed", mode: 0o755, data: weed},
	} {
		header := tar.Header{Name: f.name, Mode: int64(f.mode), Size: int64(len(f.data)), ModTime: o.made, Typeflag: tar.TypeReg}
		if f.data == nil {
			header.Typeflag = tar.TypeDir
		}
		if f.own {
			header.Uid, header.Gid = user, user
		}
		if err := w.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err = w.Close()
	return content.Bytes(), err
}

// save writes the image as an OCI layout, with a manifest.json beside it for versions of Docker that know no other form.
func (o *options) save(image v1.Image) error {
	dir, err := os.MkdirTemp("", "weed-image-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	tag := "weed:" + o.version
	place, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	err = place.AppendImage(image, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": o.version, "io.containerd.image.name": "docker.io/library/" + tag,
	}))
	if err != nil {
		return err
	}
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	blob := func(digest v1.Hash) string { return "blobs/" + digest.Algorithm + "/" + digest.Hex }
	layers := make([]string, len(manifest.Layers))
	for i, l := range manifest.Layers {
		layers[i] = blob(l.Digest)
	}
	docker, err := json.Marshal([]any{map[string]any{"Config": blob(manifest.Config.Digest), "RepoTags": []string{tag}, "Layers": layers}})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "manifest.json"), docker, 0o644); err != nil {
		return err
	}
	return o.archive(dir)
}

// archive writes a tar file with all files of dir.
func (o *options) archive(dir string) error {
	out, err := os.Create(o.out)
	if err != nil {
		return err
	}
	defer out.Close()
	w := tar.NewWriter(out)
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: 0o644, Size: int64(len(data)), ModTime: o.made}); err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
	if err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return out.Close()
}
