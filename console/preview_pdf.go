package console

import (
	"encoding/base64"
	"strconv"
)

// pdfScript is the only content of the frame that shows a PDF. live.js downloads the PDF and posts it to the frame.
//
// The usual sandboxes do not work for a PDF. Chromium shows none in a frame with the sandbox attribute. It also ignores the sandbox of a
// Content-Security-Policy, and gives the PDF the origin of its URL. So the frame has a data: URL, whose origin is opaque, and the
// blob: URL that the frame creates inherits that origin. The type is fixed, so any other content is a broken PDF.
const pdfScript = `onmessage = e => {
  if (e.source !== parent || !(e.data instanceof Blob)) return;
  const viewer = document.createElement('iframe');
  viewer.title = 'PDF';
  viewer.style.cssText = 'position: fixed; inset: 0; width: 100%; height: 100%; border: 0';
  viewer.src = URL.createObjectURL(new Blob([e.data], {type: 'application/pdf'})) + '#navpanes=0&view=FitH';
  document.body.replaceChildren(viewer);
};`

// maxPDFBytes bounds what a browser downloads when it opens an object's page.
const maxPDFBytes = 32 << 20

func pdfPreview(content, contentLength string) preview {
	if length, err := strconv.ParseInt(contentLength, 10, 64); err != nil || length > maxPDFBytes {
		return preview{Note: "The console shows PDFs of up to " + size(maxPDFBytes).Text + ". Download the object to read it."}
	}
	frame := base64.StdEncoding.EncodeToString([]byte("<!doctype html><script>" + pdfScript + "</script>"))
	return preview{Kind: "pdf", Link: content, Frame: "data:text/html;base64," + frame}
}
