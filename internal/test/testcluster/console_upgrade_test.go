//go:build integration

package testcluster

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

// UpgradeInConsole takes the offer of the page Servers to upgrade the store, and wants the offer to be gone afterwards.
func UpgradeInConsole(t *testing.T, m *Server, key, password string) {
	const offer = "Upgrade the metadata store"
	admin := logInAt(t, m, key, password)
	page := waitShown(t, m, "/ui/servers", offer, admin.cookie)
	target := html.UnescapeString(regexp.MustCompile(`action="(/ui/actions\?filer=[^"]+)"`).FindStringSubmatch(page)[1])
	job := admin.post(target, "do=upgradeStore").Header.Get("Location")
	waitShown(t, m, job, "there is no way back", admin.cookie)
	admin.post(job, "answer=yes")
	waitShown(t, m, job, "has format 4", admin.cookie)
	if page := waitShown(t, m, "/ui/servers", "Servers", admin.cookie); strings.Contains(page, offer) || strings.Contains(page, "older release") {
		t.Errorf("the offer stays:\n%s", page)
	}
}
