package s3

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/bucket/lifecycle"
	"weed/s3/internal/settings"
)

const allEvents = "s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event><Event>s3:ObjectTagging:*</Event><Event>s3:ObjectAcl:Put</Event>" +
	"<Event>s3:LifecycleExpiration:*</Event><Event>s3:ObjectRetention:Put"

func eventRule(form, arn, event, more string) string {
	return fmt.Sprintf("<%[1]sConfiguration><%[1]s>%[2]s</%[1]s><Event>%[3]s</Event>%[4]s</%[1]sConfiguration>", form, arn, event, more)
}

func keyFilter(name, value string) string {
	return "<Filter><S3Key><FilterRule><Name>" + name + "</Name><Value>" + value + "</Value></FilterRule></S3Key></Filter>"
}

func (g *gateway) setEvents(rules ...string) *answer {
	return g.as(rootKey, "PUT", "/bkt?notification", "<NotificationConfiguration>"+strings.Join(rules, "")+"</NotificationConfiguration>")
}

func (g *gateway) addTarget(name string, config store.QueueConfig, buckets ...string) {
	queues, _ := g.buckets.Events().Queues()
	config.Value = (&events.Target{Buckets: buckets}).Encode()
	if err := queues.PutQueue(g.t.Context(), name, 0, config); err != nil {
		g.t.Fatal(err)
	}
}

// sent empties a queue, and compares the names, keys and versions of its events.
func (g *gateway) sent(queue string, want ...string) (all []events.Event) {
	g.t.Helper()
	queues, _ := g.buckets.Events().Queues()
	queued, err := queues.Events(g.t.Context(), queue, 100)
	var got []string
	for _, q := range queued {
		e, bad := events.Decode(q.Value)
		all, got, err = append(all, e), append(got, strings.TrimSpace(string(e.Name)+" "+e.Key+" "+e.VersionID)), cmp.Or(err, bad)
	}
	if _, bad := queues.Trim(g.t.Context(), queue, 0); err != nil || bad != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		g.t.Fatalf("%s has %q, want %q: %v, %v", queue, got, want, err, bad)
	}
	return all
}

func startWithEvents(t *testing.T) *gateway {
	g := start(t, Config{})
	g.addTarget("all", store.QueueConfig{Limit: 100})
	g.setEvents(eventRule("Queue", "arn:aws:sqs:::all", allEvents, "<Id>every</Id>")).want(200, "")
	return g
}

func TestEventRules(t *testing.T) {
	g := start(t, Config{})
	g.addTarget("a", store.QueueConfig{Limit: 100})
	g.addTarget("b", store.QueueConfig{Limit: 100}, "bk*")
	g.addTarget("foreign", store.QueueConfig{Limit: 100}, "other")
	created := eventRule("Queue", "arn:minio:sqs::a:webhook", "s3:ObjectCreated:*</Event><Event>s3:ObjectAccessed:*", keyFilter("Suffix", ".jpg"))
	for rule, want := range map[string]string{
		eventRule("Queue", "arn:aws:sqs:::none", "s3:ObjectCreated:*", ""):                "no such event target",
		eventRule("Queue", "arn:aws:sqs:::foreign", "s3:ObjectCreated:*", ""):             "no such event target",
		eventRule("Queue", "http://127.0.0.1/hook", "s3:ObjectCreated:*", ""):             "is not the ARN of a target",
		eventRule("Queue", "arn:aws:sqs:::a", "s3:Object*", ""):                           "is not supported",
		eventRule("Queue", "arn:aws:sqs:::a", "s3:ObjectAccessed:*", ""):                  "no event that this server sends",
		eventRule("Queue", "arn:aws:sqs:::a", "s3:ObjectAcl:Put", keyFilter("size", "1")): "the name prefix",
		created + eventRule("Topic", "arn:aws:sns:::a", "s3:ObjectCreated:Put", ""):       "overlapping prefixes",
	} {
		g.setEvents(rule).want(400, want)
	}
	g.setEvents("<EventBridgeConfiguration/>").want(501, "")
	g.as(writer, "PUT", "/bkt?notification", "<NotificationConfiguration/>").want(403, "")
	if record, _ := g.store.Buckets(); isFenced(t, record) {
		t.Error("a refused configuration has changed the bucket")
	}

	g.setEvents(created, eventRule("Topic", "arn:aws:sns:eu-west-1:123456789012:b", "s3:ObjectCreated:Put", keyFilter("prefix", "my+photos/")),
		eventRule("CloudFunction", "arn:aws:lambda:::function:b", "s3:ObjectRemoved:Delete", "<Id>rule-1</Id>")).want(200, "")
	stored := g.as(reader, "GET", "/bkt?notification", "")
	if got, want := stored.all("Id|Queue|Topic|CloudFunction|Name|Value"), "rule-2 arn:minio:sqs::a:webhook suffix .jpg "+
		"rule-3 arn:aws:sns:eu-west-1:123456789012:b prefix my+photos/ rule-1 arn:aws:lambda:::function:b"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	g.as(rootKey, "PUT", "/bkt?notification", stored.body).want(200, "")
	if record, _ := g.store.Buckets(); !isFenced(t, record) {
		t.Error("release 0.2.0 would write to the bucket without events")
	}
	for _, key := range []string{"a.jpg", "my%20photos/%C3%A4%2B.jpg", "my%20photos/b.png", "c.png"} {
		g.as(rootKey, "PUT", "/bkt/"+key, "x").want(200, "")
	}
	g.as(rootKey, "DELETE", "/bkt/a.jpg", "").want(204, "")
	g.sent("a", "ObjectCreated:Put a.jpg", "ObjectCreated:Put my+photos/%C3%A4%2B.jpg")
	g.sent("b", "ObjectCreated:Put my+photos/%C3%A4%2B.jpg", "ObjectCreated:Put my+photos/b.png", "ObjectRemoved:Delete a.jpg")
	g.setEvents().want(200, "")
	g.as(rootKey, "PUT", "/bkt/a.jpg", "x").want(200, "")
	g.sent("a")
}

func isFenced(t *testing.T, rows store.Buckets) bool {
	record, err := rows.Bucket(t.Context(), "bkt")
	if err != nil {
		t.Fatal(err)
	}
	return objects.IsExtended(record.Value)
}

func TestEventsOfChanges(t *testing.T) {
	g := startWithEvents(t)
	put := g.as(writer, "PUT", "/bkt/own/k", "").want(200, "")
	e := g.sent("all", "ObjectCreated:Put own/k")[0]
	id := put.header.Get("x-amz-request-id")
	if got, want := string(e.Message(0x2a)), `{"EventName":"s3:ObjectCreated:Put","Key":"bkt/own/k","Records":[{"eventVersion":"2.1","eventSource":"aws:s3","awsRegion":"us-east-1","eventTime":"`+
		g.time().UTC().Format("2006-01-02T15:04:05.000Z")+`","eventName":"ObjectCreated:Put","userIdentity":{"principalId":"writer"},`+
		`"requestParameters":{"sourceIPAddress":"127.0.0.1"},"responseElements":{"x-amz-request-id":"`+id+`","x-amz-id-2":"`+id+`"},`+
		`"s3":{"s3SchemaVersion":"1.0","configurationId":"every","bucket":{"name":"bkt","ownerIdentity":{"principalId":"root"},"arn":"arn:aws:s3:::bkt"},`+
		`"object":{"key":"own/k","size":0,"eTag":"d41d8cd98f00b204e9800998ecf8427e","sequencer":"00000000000000002A"}}}]}`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	g.as(rootKey, "PUT", "/bkt/own/k", "x", "if-none-match: *").want(412, "")
	g.as(rootKey, "DELETE", "/bkt/missing", "").want(204, "")
	g.as(rootKey, "PUT", "/bkt/k", "", "x-amz-copy-source: bkt/own/k").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "", "x-amz-copy-source: bkt/k", "x-amz-metadata-directive: REPLACE").want(200, "")
	upload := "/bkt/parts?uploadId=" + g.as(rootKey, "POST", "/bkt/parts?uploads", "").all("UploadId")
	etag := g.as(rootKey, "PUT", upload+"&partNumber=1", "part").header.Get("ETag")
	for range 2 { // a repeated request changes nothing
		g.as(rootKey, "POST", upload, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>").want(200, "")
	}
	g.as(rootKey, "PUT", "/bkt/k?tagging", "<Tagging><TagSet><Tag><Key>t</Key><Value/></Tag></TagSet></Tagging>").want(200, "")
	g.as(rootKey, "DELETE", "/bkt/k?tagging", "").want(204, "")
	g.as(rootKey, "PUT", "/bkt?ownershipControls", "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>").want(200, "")
	for range 2 {
		g.as(rootKey, "PUT", "/bkt/k?acl", "", "x-amz-acl: public-read").want(200, "")
	}
	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>parts</Key></Object></Delete>").want(200, "")
	g.as(rootKey, "PUT", "/bkt?policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::bkt/form"}]}`).want(204, "")
	g.as(nobody, "POST", "/bkt", "--b\r\nContent-Disposition: form-data; name=key\r\n\r\nform\r\n--b\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\nx\r\n--b--\r\n",
		"content-type: multipart/form-data; boundary=b").want(204, "")
	g.sent("all", "ObjectCreated:Copy k", "ObjectCreated:Copy k", "ObjectCreated:CompleteMultipartUpload parts", "ObjectTagging:Put k", "ObjectTagging:Delete k",
		"ObjectAcl:Put k", "ObjectRemoved:Delete parts", "ObjectCreated:Post form")

	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt?object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>").want(200, "")
	version := g.as(rootKey, "PUT", "/bkt/k", "x").version()
	g.as(rootKey, "PUT", "/bkt/k?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k?retention", "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>9000-01-01T00:00:00Z</RetainUntilDate></Retention>").want(200, "")
	g.as(rootKey, "DELETE", "/bkt/k?versionId="+version, "").want(403, "")
	marker := g.as(rootKey, "DELETE", "/bkt/k", "").version()
	g.as(rootKey, "DELETE", "/bkt/k?versionId=null", "").want(204, "")
	g.sent("all", "ObjectCreated:Put k "+version, "ObjectRetention:Put k "+version, "ObjectRemoved:DeleteMarkerCreated k "+marker, "ObjectRemoved:Delete k null")
}

func TestEventsOfLifecycle(t *testing.T) {
	g := startWithEvents(t)
	g.as(rootKey, "PUT", "/bkt?lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration>"+
		"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>").want(200, "")
	expire := func() {
		in, err := settings.Parse(must(g.buckets.Bucket(t.Context(), "bkt")))
		if err != nil {
			t.Fatal(err)
		}
		expiry := g.buckets.Expiry(&in.Bucket, in.Rules.Schedule(lifecycle.Day))
		must(expiry.Scan(t.Context(), "", g.time().Add(100*time.Hour), func(r objects.Removal) error {
			_, err := expiry.Remove(t.Context(), []objects.Removal{r})
			return err
		}))
	}
	g.as(rootKey, "PUT", "/bkt/k", "x").want(200, "")
	expire()
	if e := g.sent("all", "ObjectCreated:Put k", "LifecycleExpiration:Delete k")[1]; e.Who != "s3.amazonaws.com" || e.ETag != "" {
		t.Errorf("%+v", e)
	}
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	version := g.as(rootKey, "PUT", "/bkt/k", "x").version()
	expire()
	marker := g.as(rootKey, "GET", "/bkt/k", "").header.Get("x-amz-version-id")
	expire()
	g.sent("all", "ObjectCreated:Put k "+version, "LifecycleExpiration:DeleteMarkerCreated k "+marker, "LifecycleExpiration:Delete k "+version)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestFullQueueSlowsDown(t *testing.T) {
	g := start(t, Config{})
	g.addTarget("slow", store.QueueConfig{Limit: 1, Refuses: true})
	g.setEvents(eventRule("Queue", "arn:aws:sqs:::slow", allEvents, keyFilter("prefix", "k"))).want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "first").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "second").want(503, "SlowDown")
	g.as(rootKey, "DELETE", "/bkt/k", "").want(503, "s3.target.list")
	g.as(rootKey, "PUT", "/bkt/other", "").want(200, "")
	g.holds("/bkt/k", "first")
	g.sent("slow", "ObjectCreated:Put k")
	g.as(rootKey, "PUT", "/bkt/k", "second").want(200, "")
}

// The ETag of an encrypted object is the MD5 of its content, which the store must not show.
func TestEventSealsETagOfEncryptedObject(t *testing.T) {
	g := startWithEvents(t)
	etag := regexp.MustCompile(`\w+`).FindString(g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-server-side-encryption: AES256").header.Get("ETag"))
	e := g.sent("all", "ObjectCreated:Put k")[0]
	stored := string(e.Encode())
	if e.OpenETag(g.ring.Secret()); strings.Contains(stored, etag) || e.ETag != etag || e.Size != 1 {
		t.Errorf("stored %s, opened %+v, want the ETag %s", stored, e, etag)
	}
}
