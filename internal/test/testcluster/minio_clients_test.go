//go:build integration

package testcluster

import (
	"path/filepath"
	"testing"

	"weed/internal/test/miniotest"
)

func startReadyS3(t *testing.T) (url string) {
	url = "http://" + startS3(t)
	WaitFor(t, "the store is ready", func() error { return Do("GET", url+"/readyz", "").Want(200) })
	return url
}

func TestMinioPyAdmin(t *testing.T) {
	t.Parallel()
	installed := s3Tools(t)
	script, err := filepath.Abs(filepath.Join("testdata", "s3", "minio_admin.py"))
	if err != nil {
		t.Fatal(err)
	}
	runS3Client(t, "python3 "+script, startReadyS3(t), "PATH="+filepath.Join(installed, "bin"))
}

// TestProvisioningJobs runs the commands of the jobs in MinIO's and Bitnami's charts. Each upgrade of a release runs them again.
func TestProvisioningJobs(t *testing.T) {
	t.Parallel()
	mc := miniotest.Program(t, "mc")
	script, err := filepath.Abs(filepath.Join("testdata", "s3", "provision.sh"))
	if err != nil {
		t.Fatal(err)
	}
	url := startReadyS3(t)
	runS3Client(t, script, url, "PATH="+filepath.Dir(mc)+":/usr/bin:/bin", "MC_UPDATE=off")
	if err := Do("GET", url+"/minio/health/cluster?maintenance=true", "").Want(412); err != nil {
		t.Errorf("the only machine may stop: %v", err)
	}
}
