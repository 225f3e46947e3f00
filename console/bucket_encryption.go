package console

import (
	"net/http"
	"strings"

	"weed/internal/bucket/sse"
	"weed/s3/xmlbody"
)

var encryptionModes = options[sse.Mode]{{"Only on request", sse.None}, {"Default key (SSE-S3)", sse.S3}, {"Named key (SSE-KMS)", sse.KMS}}

func showEncryption(p *place, box *panel) error {
	rule, err := p.s3.Encryption(p.asking, p.bucket)
	box.Help = "This applies to new objects. Keep a copy of the cluster's secret: without it, encrypted objects are lost."
	if box.State = (cell{Text: "off", Badge: true}); rule.Mode != sse.None {
		box.State = cell{Text: "enabled", Class: good, Badge: true}
	}
	box.Fields = []field{encryptionModes.field("mode", "Encrypt with", int(rule.Mode)), {Name: "kms", Label: "Name of the key", Value: rule.KeyID}}
	return err
}

func saveEncryption(p *place) (string, error) {
	rule, err := p.s3.Encryption(p.asking, p.bucket) // the form does not have all its parts
	if err != nil {
		return "", err
	}
	if rule.Mode, err = encryptionModes.chosen(p.visit, "mode"); err != nil {
		return "", err
	}
	if rule.KeyID = strings.TrimSpace(p.param("kms")); rule.Mode != sse.KMS {
		rule.KeyID, rule.BucketKey = "", rule.BucketKey && rule.Mode != sse.None
	}
	return "The encryption was saved.", p.s3.Put(p.asking, p.sub("encryption"), xmlbody.AppendEncryption(nil, rule))
}

const encryptionHeader = "X-Amz-Server-Side-Encryption"

// encryptionOf describes the encryption of an object by the headers of its HEAD. The value is "" for a plain object.
func encryptionOf(header http.Header) fact {
	f := fact{Name: "Encryption"}
	switch mode := sse.ModeOf(header.Get(encryptionHeader)); {
	case mode == sse.S3:
		f.Value = "SSE-S3"
	case mode == sse.KMS:
		f.Value, f.Note = "SSE-KMS", "key "+header.Get(encryptionHeader+"-Aws-Kms-Key-Id")
	case header.Get(encryptionHeader+"-Customer-Algorithm") != "":
		f.Value, f.Note = "SSE-C", "only its client has the key"
	}
	return f
}
