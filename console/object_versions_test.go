package console

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"weed/internal/ops/gateway"
)

func TestRestoreExplainsTheLimitOfACopy(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodHead || r.URL.Query().Get("versionId") != "large" {
			t.Errorf("unexpected request: %s %s", r.Method, r.URL)
		}
		w.Header().Set("Content-Length", strconv.FormatInt(maxUploadBytes+1, 10))
	}))
	defer server.Close()
	s3 := &gateway.Client{Transport: server.Client().Transport, Addresses: []string{server.Listener.Addr().String()}, AccessKey: "USER", Secret: "s"}
	o := &object{place: &place{visit: newVisit(t, ""), s3: s3, bucket: "films", key: "a"}}
	if err := o.restore("large"); err == nil || !strings.Contains(err.Error(), "more than 5 GiB") {
		t.Error(err)
	}
}
