package spelling

import "testing"

func TestRewrite(t *testing.T) {
	for message, want := range map[string]string{
		"disk.list shows the directories":              "weed disk list shows the directories",
		"create it with s3.bucket.create photos.":      "create it with weed bucket create photos.",
		"run volume.replicate.":                        "run weed disk rebuild.",
		"volume.list shows it":                         "volume.list shows it",
		"/mnt/disk.list and disk.list/a and user.keys": "/mnt/disk.list and disk.list/a and user.keys",
	} {
		if got := Rewrite(message); got != want {
			t.Errorf("%q: got %q, want %q", message, got, want)
		}
	}
}
