// Command image packs the weed binary as a container image: a tar file that "docker load", "podman load" and
// "skopeo copy oci-archive:" take. contents.go says what the plain image and the compat image have.
//
// It is a module of its own, which keeps its libraries out of weed.
package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"flag"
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

type options struct {
	binary, certificates, license, notices, debian, arch, version, out string
	made                                                               time.Time
}

func main() {
	log.SetFlags(0)
	var o options
	flag.StringVar(&o.binary, "binary", "", "the weed `file`, linked statically")
	flag.StringVar(&o.certificates, "certificates", "/etc/ssl/certs/ca-certificates.crt", "a PEM `file` of the authorities that weed trusts as a client")
	flag.StringVar(&o.license, "license", "LICENSE", "the `file` with weed's licence")
	flag.StringVar(&o.notices, "notices", "", "the `file` that tools/notices has written")
	flag.StringVar(&o.debian, "debian", "", "pack the compat image, on the layer in this `file` of debian.sh")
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
	contents, tag := o.plain, o.version
	if o.debian != "" {
		contents, tag = o.compat, o.version+"-compat"
	}
	config, layers, err := contents()
	if err != nil {
		return err
	}
	image := mutate.MediaType(mutate.ConfigMediaType(empty.Image, types.OCIConfigJSON), types.OCIManifestSchema1)
	for _, content := range layers {
		layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
			tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
		if err != nil {
			return err
		}
		if image, err = mutate.AppendLayers(image, layer); err != nil {
			return err
		}
	}
	bare, err := image.ConfigFile()
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{OS: "linux", Architecture: o.arch, Created: v1.Time{Time: o.made}, RootFS: bare.RootFS, Config: config})
	if err != nil {
		return err
	}
	return o.save(image, tag)
}

// save writes the image as an OCI layout, with a manifest.json beside it for versions of Docker that know no other form.
func (o *options) save(image v1.Image, tag string) error {
	dir, err := os.MkdirTemp("", "weed-image-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	name := "weed:" + tag
	place, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	err = place.AppendImage(image, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/" + name,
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
	docker, err := json.Marshal([]any{map[string]any{"Config": blob(manifest.Config.Digest), "RepoTags": []string{name}, "Layers": layers}})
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
