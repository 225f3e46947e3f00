package xmlbody

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"weed/internal/bucket/events"
)

// Rules that are accepted survive the store and a client that sends them back.
func FuzzNotification(f *testing.F) {
	for _, rule := range []string{
		`<QueueConfiguration><Id/><Event>s3:ObjectCreated:*</Event><Filter><S3Key/></Filter><Queue>arn:minio:sqs::a:webhook</Queue></QueueConfiguration>`,
		`<TopicConfiguration><Topic>arn:aws:sns:::a</Topic><Event>s3:ObjectAcl:Put</Event>` +
			`<Filter><S3Key><FilterRule><Name>Prefix</Name><Value> %&lt;</Value></FilterRule></S3Key></Filter></TopicConfiguration>`,
	} {
		f.Add("<NotificationConfiguration>" + rule + "</NotificationConfiguration>")
	}
	f.Fuzz(func(t *testing.T, text string) {
		rules, err := ReadNotification(strings.NewReader(text))
		if err != nil {
			return
		}
		stored, err := events.DecodeRules(rules.Encode())
		if err != nil {
			t.Fatal(err)
		}
		if again, err := ReadNotification(bytes.NewReader(AppendNotification(nil, stored))); err != nil || !reflect.DeepEqual(again, rules) {
			t.Errorf("%+v became %+v, %v", rules, again, err)
		}
	})
}
