// Package checksum holds the checksums of the S3 service model: their names, how a multipart object's follows from those
// of its parts, and a Digest that computes several of one stream in one pass.
//
// A checksum is written in base64. One of a multipart object is either over the whole object, which only CRCs can be
// without reading it again, or a composite: the checksum of the parts' checksums, with "-" and their number behind it.
package checksum
