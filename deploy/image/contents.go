package main

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// user is the number of the user that weed runs as in the plain image.
const user = 65532

//go:embed compat
var scripts embed.FS

// A file belongs to group 0. The name of a directory ends with a slash.
type file struct {
	name  string
	mode  int64
	owner int
	data  []byte
}

// dataDir returns a directory whose owner, mode and contents Docker copies into a volume that is mounted there.
func dataDir(name string) []file {
	return []file{
		{name: name, mode: 0o770, owner: user}, // "--user 1000" has group 0
		// Docker copies for each new container while the volume is empty, and that would undo a chown. weed ignores this name.
		{name: name + "lost+found/", mode: 0o750, owner: user},
	}
}

func passwd(rootHome string) file {
	return file{name: "etc/passwd", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:0::%s:\nweed:x:%d:%d::/data:\n", rootHome, user, user)}
}

// plain returns the image that has only weed, and what TLS and the user need.
func (o *options) plain() (v1.Config, [][]byte, error) {
	weed, weedErr := os.ReadFile(o.binary)
	authorities, authoritiesErr := os.ReadFile(o.certificates)
	license, licenseErr := os.ReadFile(o.license)
	notices, noticesErr := os.ReadFile(o.notices)
	layer, err := o.layer(append(dataDir("data/"), passwd("/"),
		file{name: "tmp/", mode: 0o1777},
		file{name: "etc/group", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:\nweed:x:%d:\n", user)},
		file{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: authorities},
		file{name: "usr/bin/weed", mode: 0o755, data: weed},
		file{name: "usr/share/doc/weed/copyright", mode: 0o644, data: license},
		file{name: "usr/share/doc/weed/THIRD-PARTY-NOTICES.txt", mode: 0o644, data: notices},
	))
	return v1.Config{
		User:       fmt.Sprint(user),
		WorkingDir: "/", // so that the shell finds the secret, in data
		Volumes:    map[string]struct{}{"/data": {}},
		Entrypoint: []string{"/usr/bin/weed"},
		// -readTokens closes all ports with the secret that the first start makes.
		Cmd: []string{"server", "-dir=/data", "-filer", "-s3", "-ip.bind=0.0.0.0", "-readTokens"},
		Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "/usr/bin/weed", "health"},
			Interval: 10 * time.Second, Timeout: 5 * time.Second, StartPeriod: time.Minute, Retries: 3},
		Env:          []string{"PATH=/usr/bin", "container=oci"},
		ExposedPorts: map[string]struct{}{"8333/tcp": {}, "8888/tcp": {}, "9333/tcp": {}},
		Labels:       map[string]string{"org.opencontainers.image.version": o.version, licenses: "Apache-2.0"},
	}, [][]byte{layer}, errors.Join(weedErr, authoritiesErr, licenseErr, noticesErr, err)
}

const licenses = "org.opencontainers.image.licenses"

// compat returns the image that takes the place of MinIO's image. It shares the layer of weed with the plain image.
func (o *options) compat() (v1.Config, [][]byte, error) {
	config, plain, err := o.plain()
	if err != nil {
		return config, nil, err
	}
	config.User, config.Entrypoint, config.Cmd = "", []string{"/usr/bin/docker-entrypoint.sh"}, nil
	config.ExposedPorts = map[string]struct{}{"9000/tcp": {}} // proxies such as Traefik choose the port by this list
	delete(config.Labels, licenses)                           // each of Debian's packages has its own, in /usr/share/doc

	files := append(dataDir("bitnami/minio/data/"), passwd("/root")) // MinIO's certificates are mounted below /root
	for _, name := range []string{"docker-entrypoint.sh", "mc", "minio"} {
		data, err := scripts.ReadFile("compat/" + name)
		if err != nil {
			return config, nil, err
		}
		files = append(files, file{name: "usr/bin/" + name, mode: 0o755, data: data})
	}
	debian, debianErr := os.ReadFile(o.debian)
	own, err := o.layer(files)
	return config, [][]byte{debian, plain[0], own}, errors.Join(debianErr, err)
}

// layer returns a tar file.
func (o *options) layer(files []file) ([]byte, error) {
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	for _, f := range files {
		header := tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Size: int64(len(f.data)), ModTime: o.made, Typeflag: tar.TypeReg}
		if strings.HasSuffix(f.name, "/") {
			header.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return content.Bytes(), err
}
