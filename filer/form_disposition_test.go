package filer

import (
	"fmt"
	"testing"
)

func TestTextFieldIsNotStoredInPlaceOfTheFile(t *testing.T) {
	x := start(t)
	for i, c := range []struct {
		parameters string
		status     int
	}{
		{`name="file"; filename="27" screen.jpg"`, 201}, {`name="file"; filename=my picture.jpg`, 201},
		{`name=file[]; filename="a.jpg"`, 201}, {`name="file"; filename=".."`, 201},
		{`name=file[]`, 400}, {`name="file"; filename=""`, 400},
	} {
		for _, padding := range []int{1, 40 << 10} { // parsed in memory, and streamed
			path, content := fmt.Sprintf("/%d-%d", i, padding), random(padding)
			form := "--b\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\n" + content + "text\r\n" +
				"--b\r\nContent-Disposition: form-data; " + c.parameters + "\r\n\r\n" + content + "\r\n--b--\r\n"
			x.want(c.status, "POST", path, form, "Content-Type", "multipart/form-data; boundary=b")
			if c.status != 201 {
				x.want(404, "GET", path, "")
			} else if x.want(200, "GET", path, "").body != content {
				t.Errorf("%s with %d bytes: the file was not stored", c.parameters, padding)
			}
		}
	}
}
