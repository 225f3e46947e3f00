// Package s3err is the table of S3 errors: code, HTTP status and message, and the XML body that clients read.
//
// A Code is an error by itself, so that a function returns s3err.NoSuchKey and a caller asks errors.Is(err,
// s3err.NoSuchKey). An *Error adds a message of its own and the fields that clients parse. Any other error is answered
// as InternalError without its text: that belongs into the server's log.
package s3err
