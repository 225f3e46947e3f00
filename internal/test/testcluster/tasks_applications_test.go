//go:build integration && linux

package testcluster

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// taskApplications checks that the page names only clients for which TestS3Clients and its long relatives have a program.
func taskApplications(t *testing.T, page string) {
	text, err := os.ReadFile("../../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.NewReplacer("AWS SDK for Go", "aws-sdk-go-v2", "AWS SDK for JavaScript", "@aws-sdk/client-s3", "AWS SDK for Java", "software.amazon.awssdk")
	for _, row := range regexp.MustCompile(`(?m)^\| (?:[^|]*\()?([^|)]+)\)? \|`).FindAllStringSubmatch(string(text), -1)[1:] {
		for client := range strings.SplitSeq(packages.Replace(row[1]), ", ") {
			if err := exec.Command("grep", "-rqiwF", client, "testdata/s3").Run(); err != nil {
				t.Errorf("no test runs %s: %v", client, err)
			}
		}
	}
}
