package config

import (
	"io"
	"net/http"

	"weed/s3/internal/call"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// A fixed is a configuration of which this server has only AWS's default. Tools such as Terraform set defaults, and read them back.
type fixed struct {
	get, put           request.Operation
	root, field, value string // value is "" if the default has no field
	// setting, unless "", remembers the PUT, because AWS shows the field only afterwards.
	setting string
}

var fixedConfigurations = []fixed{
	{"GetBucketAbac", "PutBucketAbac", "AbacStatus", "Status", "Disabled", ""},
	{"GetBucketAccelerateConfiguration", "PutBucketAccelerateConfiguration", "AccelerateConfiguration", "Status", "Suspended", "accelerate"},
	{"GetBucketDefaultStorageClass", "PutBucketDefaultStorageClass", "DefaultStorageClassConfiguration", "DefaultStorageClass", "STANDARD", ""},
	{"GetBucketLogging", "PutBucketLogging", "BucketLoggingStatus", "LoggingEnabled", "", ""},
	{"GetBucketRequestPayment", "PutBucketRequestPayment", "RequestPaymentConfiguration", "Payer", "BucketOwner", ""},
}

func fixedOperations(h *Handlers) call.Operations {
	all := call.Operations{}
	for _, f := range fixedConfigurations {
		all[f.get] = call.Operation{Serve: f.show}
		all[f.put] = call.Operation{Serve: func(c *call.Request) error { return f.set(c, h) }, MaxDocument: xmlbody.MaxConfigBytes}
	}
	return all
}

func (f *fixed) show(c *call.Request) error {
	value := f.value
	if f.setting != "" {
		value = c.In.Settings[f.setting]
	}
	return c.Reply.XML(xmlbody.AppendNested(nil, value, f.root, f.field))
}

func (f *fixed) set(c *call.Request, h *Handlers) error {
	value, err := call.Parse(c, func(r io.Reader) (*string, error) { return xmlbody.ReadOnlyField(r, f.root, f.field) })
	switch {
	case err != nil:
		return err
	case value == nil:
	case f.value == "":
		return s3err.NotImplemented.Because("%s is not implemented with %s", c.Op, f.field)
	case *value != f.value:
		return s3err.NotImplemented.Because("%s is implemented only with the %s %s", c.Op, f.field, f.value)
	case f.setting != "":
		return h.configure(c, f.setting, f.value, http.StatusOK)
	}
	return c.Reply.Status(http.StatusOK)
}
