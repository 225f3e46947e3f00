package s3

import "testing"

func TestCanonicalRequestShowsOnlyHarmlessValues(t *testing.T) {
	const end = "\n\nhost;x-amz-security-token\nUNSIGNED-PAYLOAD"
	got := publicCanonical("GET\n/b/k\nX-Amz-Credential=KEY%2F2026&X-Amz-Expires=60&X-Amz-Security-Token=t&acl=&other=s\n" +
		"cookie:a:b\nhost:h:1\nx-amz-meta-gone:\nx-amz-security-token:t\nx-amz-server-side-encryption-customer-key:k" + end)
	want := "GET\n/b/k\nX-Amz-Credential=[hidden]&X-Amz-Expires=60&X-Amz-Security-Token=[hidden]&acl=&other=[hidden]\n" +
		"cookie:[hidden]\nhost:h:1\nx-amz-meta-gone:\nx-amz-security-token:[hidden]\nx-amz-server-side-encryption-customer-key:[hidden]" + end
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
