package s3

import (
	"fmt"
	"net/http"
	"testing"
)

func TestTagsOfS3Control(t *testing.T) {
	const path, account = "/v20180820/tags/arn%3Aaws%3As3%3A%3A%3A", "x-amz-account-id: 000000000000"
	g := start(t, Config{})
	tag := func(key, value string) string { return "<Tag><Key>" + key + "</Key><Value>" + value + "</Value></Tag>" }
	add := func(tags string) *answer {
		return g.as(rootKey, "POST", path+"bkt", "<TagResourceRequest><Tags>"+tags+"</Tags></TagResourceRequest>", account)
	}
	g.as(rootKey, "GET", path+"bkt", "", account).want(http.StatusOK, "<Tags></Tags>")
	add(tag("a", "1")+tag("b", "2")).want(http.StatusNoContent, "")
	add(tag("b", "3")+tag("c", "4")).want(http.StatusNoContent, "")
	g.as(rootKey, "GET", "/bkt?tagging", "").want(http.StatusOK, "<TagSet>"+tag("a", "1")+tag("b", "3")+tag("c", "4")+"</TagSet>")
	g.as(rootKey, "DELETE", path+"bkt?tagKeys=a&tagKeys=c", "", account).want(http.StatusNoContent, "")
	var fifty string
	for i := range 50 {
		fifty += tag(fmt.Sprint(i), "")
	}
	add(fifty).want(http.StatusBadRequest, "greater than 50")
	g.as(reader, "GET", path+"bkt", "", account).want(http.StatusOK, "<Tags>"+tag("b", "3")+"</Tags>")
	g.as(rootKey, "GET", path+"none", "", account).want(http.StatusNotFound, "<ErrorResponse><Error><Code>NoSuchBucket<")
	g.as(rootKey, "GET", path+"bkt%2Fkey", "", account).want(http.StatusBadRequest, "Only buckets")
	g.setPolicy("Deny s3:UntagResource bkt")
	g.as(rootKey, "DELETE", path+"bkt?tagKeys=b", "", account).want(http.StatusForbidden, "s3:UntagResource")

	g.as(rootKey, "PUT", "/v20180820", "").want(http.StatusOK, "")
	g.as(rootKey, "PUT", path+"bkt", "an object").want(http.StatusOK, "")
	g.holds(path+"bkt", "an object")
}
