// Package minio brings the users, groups, policies and service accounts of a MinIO into a cluster.
//
// It fails closed: nobody gets more rights than in MinIO, and nothing is merged with what exists here. What it can't take over, it reports.
//
//	ids, err := minio.NewClient(endpoint, region, accessKey, secretKey, httpClient).Identities(ctx)
//	report, err := minio.Import(ctx, keyring.Records{Masters: c, Secret: s}, ids, minio.Options{Upgraded: true})
package minio

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/internal/minio/policy"
	"weed/s3/request"
	"weed/s3/signature"
)

// Errors of a Client.
var (
	ErrNoAdminAPI = errors.New("the server does not have MinIO's admin API")
	ErrForbidden  = errors.New("the key may not use MinIO's admin API")
)

// emptyPayload is the SHA-256 of no bytes.
const emptyPayload = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// Client reads from the admin API of a MinIO. It changes nothing there.
type Client struct {
	endpoint *url.URL
	signer   signature.Signer
	http     *http.Client
}

// NewClient touches nothing. The region may be "".
func NewClient(endpoint *url.URL, region, accessKey, secretKey string, client *http.Client) *Client {
	return &Client{endpoint, signature.Signer{AccessKey: accessKey, Secret: secretKey, Region: cmp.Or(region, "us-east-1")}, client}
}

// Identities needs admin:ServerInfo and admin:ExportIAM. Errors: ErrNoAdminAPI, ErrForbidden.
func (c *Client) Identities(ctx context.Context) (*Identities, error) {
	body, err := c.get(ctx, "info", "", "admin:ServerInfo")
	if err != nil {
		return nil, err
	}
	var info struct{ DeploymentID string }
	if json.Unmarshal(body, &info) != nil || CheckSource(info.DeploymentID) != nil {
		return nil, ErrNoAdminAPI
	}
	if body, err = c.get(ctx, "export-iam", "", "admin:ExportIAM"); errors.Is(err, ErrNoAdminAPI) { // the server has users, which must not be missed
		return nil, errors.New("this MinIO is too old to export its users: upgrade it first")
	} else if err != nil {
		return nil, err
	}
	ids, err := ReadExport(body)
	if err == nil {
		ids.Source = info.DeploymentID
	}
	return ids, err
}

// Quota returns 0 for a bucket without a quota. Errors: ErrNoAdminAPI, ErrForbidden.
func (c *Client) Quota(ctx context.Context, bucket string) (bytes int64, err error) {
	body, err := c.get(ctx, "get-bucket-quota", "bucket="+url.QueryEscape(bucket), "admin:GetBucketQuota")
	if errors.Is(err, errNoQuota) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	var q struct{ Quota, Size int64 } // later releases have renamed it
	if err := json.Unmarshal(body, &q); err != nil {
		return 0, fmt.Errorf("the quota of %s: %w", bucket, err)
	}
	return cmp.Or(q.Size, q.Quota), nil
}

var errNoQuota = errors.New("the bucket has no quota")

func (c *Client) get(ctx context.Context, call, query, right string) ([]byte, error) {
	target := url.URL{Scheme: c.endpoint.Scheme, Host: c.endpoint.Host, Path: "/minio/admin/v3/" + call, RawQuery: query}
	head := request.Head{Method: http.MethodGet, Host: target.Host}
	head.SetTarget(target.RequestURI())
	if _, err := c.signer.Sign(&head, emptyPayload, time.Now()); err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, err
	}
	for _, f := range head.Fields {
		r.Header.Set(f.Name, f.Value)
	}
	response, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxExportBytes))
	if err != nil {
		return nil, fmt.Errorf("MinIO's %s: %w", call, err)
	}
	// The admin API answers in JSON. Any other S3 server takes the path for an object, and answers in XML.
	var failure struct{ Code, Message string }
	kind, status := response.Header.Get("Content-Type"), response.StatusCode
	switch isAdmin := json.Unmarshal(body, &failure) == nil && failure.Code != ""; {
	case status == http.StatusOK && (strings.Contains(kind, "json") || call == "export-iam"):
		return body, nil
	case status == http.StatusInternalServerError && strings.Contains(string(body), "empty actions not allowed"):
		return nil, errors.New("this MinIO can't export a policy that has NotAction: write that policy with Action, or upgrade MinIO")
	case status >= http.StatusInternalServerError && status != http.StatusNotImplemented, status == http.StatusTooManyRequests:
	case !isAdmin && status == http.StatusForbidden && strings.HasPrefix(response.Header.Get("Server"), "MinIO"), isAdmin && status == http.StatusForbidden:
		return nil, fmt.Errorf("%w: it needs %s (%.200s)", ErrForbidden, right, cmp.Or(failure.Message, response.Status))
	case !isAdmin, status == http.StatusUpgradeRequired, status == http.StatusNotImplemented:
		return nil, ErrNoAdminAPI
	case failure.Code == "XMinioAdminNoSuchQuotaConfiguration":
		return nil, errNoQuota
	}
	_ = xml.Unmarshal(body, &failure) // the form of a failed export
	return nil, fmt.Errorf("MinIO's %s: %s %.300s", call, response.Status, failure.Message)
}

// TranslateBucketPolicy returns the policy that has the same effect here as the document has in MinIO, where it binds only anonymous clients.
// The result is nil if the document has no effect there. It returns an error if weed can't express the policy.
func TranslateBucketPolicy(bucket string, document []byte) (translated []byte, notes []string, err error) {
	return policy.TranslateBucket(bucket, document)
}
