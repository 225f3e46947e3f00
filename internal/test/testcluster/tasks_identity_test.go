//go:build integration && linux

package testcluster

import (
	"testing"

	"weed/internal/test/oidctest"
)

func taskIdentity(t *testing.T, page string) {
	idp := oidctest.Start(t)
	r, s3 := withStore(t, page, nil, "https://kubernetes.default.svc.cluster.local", idp.URL, "https://login.example.com", idp.URL,
		"/var/run/secrets/weed", "$HOME")
	r.env = append(r.env, "AWS_ENDPOINT_URL="+s3, "AWS_DEFAULT_REGION=us-east-1")
	r.write("ca.crt", idp.CA())
	r.write("client.secret", oidctest.ClientSecret+"\r\n")
	r.write("token", idp.Token(oidctest.Claims{"sub": "system:serviceaccount:reports:daily"}))
	const withToken = ` -H "X-Amz-Security-Token: $AWS_SESSION_TOKEN" `
	r.run("assumed-role/catalog/job", firstKey, "eventually signed 200 "+s3+"/", r.blocks[0], r.blocks[1],
		"signed 200"+withToken+s3+"/lake/sales/a.txt", "signed 403 -X PUT -d x"+withToken+s3+"/lake/other",
		`curl -f "$(aws s3 presign s3://lake/sales/a.txt)"`,
		"weed shell -c 'user.disable catalog; user.disable -undo catalog'", "eventually signed 400"+withToken+s3+"/lake/sales/a.txt")
	r.run("hello weed!", r.blocks[2],
		"eventually status 200 -d Action=AssumeRoleWithWebIdentity --data-urlencode WebIdentityToken@token "+s3, r.blocks[3])
	r.run("storage-team", r.blocks[4])
}
