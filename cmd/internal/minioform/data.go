package minioform

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weed/cmd/internal/child"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
)

// parityVariable says how many drives MinIO may lose, as EC:2.
const parityVariable = "MINIO_STORAGE_CLASS_STANDARD"

// placeData chooses between -disks and -dir.
func (f *form) placeData() error {
	if len(f.dirs) == 0 {
		return cli.UsageErrorf("name the directory for the data, as in: weed server /data")
	}
	if slices.ContainsFunc(f.dirs, func(dir string) bool { return strings.Contains(dir, "://") }) {
		return f.refuseCluster()
	}
	var paths []string
	for _, dir := range f.dirs {
		if strings.Contains(dir, ",") {
			return cli.UsageErrorf("%q has a comma: separate directories with spaces", dir)
		}
		paths = append(paths, f.path(dir))
	}
	paths, err := diskset.Expand(paths)
	if err != nil {
		return err
	}
	areDisks, err := f.areDisks(paths)
	if err != nil {
		return err
	}
	losses := 0
	if areDisks {
		losses = 1
		f.add("-disks=" + strings.Join(f.dirs, ","))
	} else {
		f.add("-dir=" + strings.Join(paths, ","))
	}
	switch wanted, err := strconv.Atoi(strings.TrimPrefix(f.variable(parityVariable), "EC:")); {
	case f.variable(parityVariable) == "", err == nil && wanted <= losses:
	case err == nil && wanted == 2 && areDisks && len(paths) >= diskset.ManySeats:
		losses = 2
		f.add("-survive=2")
	default:
		return fmt.Errorf("%s=%s asks for a redundancy that these directories can't give: weed survives one loss on three separate disks, "+
			"and two losses on five. Add disks, or lower the variable", parityVariable, f.variable(parityVariable))
	}
	if losses == 1 {
		f.note("any one of the %d disks may fail. With five disks or more, -survive=2 allows two", len(paths))
	} else if losses == 0 && len(paths) > 1 {
		f.note("the %d directories give no redundancy, because they were on one disk at the first start: each object is stored once", len(paths))
	}
	return nil
}

// areDisks reports whether each directory is a failure domain. A store that exists stays what it is, also while a disk is missing.
func (f *form) areDisks(paths []string) (bool, error) {
	switch {
	case len(paths) == 1:
		return false, nil
	case f.variable(child.Variable) != "", diskset.HasLayout(paths) != "":
		return true, nil
	case slices.ContainsFunc(roster.Survey(vfs.OS, paths, disk.HungAfter), func(found roster.Finding) bool { return found.Used }):
		return false, nil
	}
	users, most := map[string]int{}, 1
	for _, path := range paths {
		for _, device := range slices.Compact(slices.Sorted(slices.Values(disk.DevicesOf(path)))) {
			users[device]++
			most = max(most, users[device])
		}
	}
	switch {
	case most == len(paths):
		return false, nil
	case most == 1 && len(paths) >= diskset.FewSeats:
		return true, nil
	}
	// MinIO would survive the loss of one of these disks. weed would not, so it does not start in silence.
	return false, fmt.Errorf("to survive the loss of a disk, weed needs three directories or more, each on a disk of its own. "+
		"With two disks, let the operating system mirror them, and name the mirror. Without redundancy, write: weed server -dir=%s %s", strings.Join(paths, ","), usualFlags)
}

const usualFlags = "-s3 -s3.port=9000 -s3.dropSlash -s3.ignoreAcls -s3.largeCopies -s3.ignoreAwsKey -master.port=9001 -ip.bind=0.0.0.0 -readTokens"

func (f *form) refuseCluster() error {
	data := "-dir=/data"
	_, rest, _ := strings.Cut(f.dirs[0], "://")
	if _, below, hasPath := strings.Cut(rest, "/"); hasPath {
		path := "/" + below
		if data = "-dir=" + path; diskset.HasRange(path) {
			data = "-disks=" + cli.ForShell(path)
		}
	}
	return cli.UsageErrorf("MinIO's URLs of other machines are not supported. Create a secret with \"weed secret\", and write on each machine: "+
		"weed server %s -ip=THIS_HOST -peers=HOST1,HOST2,HOST3 -secretFile=FILE %s", data, usualFlags)
}
