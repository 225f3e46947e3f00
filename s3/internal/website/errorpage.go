package website

import (
	"fmt"
	"html"
	"net/http"

	"weed/s3/s3err"
)

// ErrorPage returns the HTML for an error that has no error document. It has only fixed text about a failure of the server,
// because the other messages are written for operators.
func ErrorPage(e *s3err.Error, requestID string) []byte {
	status, text := e.Code.Status(), e.Text()
	if status >= http.StatusInternalServerError {
		text = e.Code.Message()
	}
	title := fmt.Sprintf("%d %s", status, http.StatusText(status))
	return fmt.Appendf(nil, "<!doctype html>\n<html lang=\"en\">\n<title>%s</title>\n<h1>%s</h1>\n<p>%s</p>\n<p>Code: %s. Request: %s.</p>\n",
		title, title, html.EscapeString(text), string(e.Code), html.EscapeString(requestID))
}
