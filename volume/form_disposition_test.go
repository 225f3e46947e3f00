package volume

import "testing"

func TestTextFieldIsNotStoredInPlaceOfTheFile(t *testing.T) {
	n := start(t, nil)
	post := func(parameters string) *answer {
		form := "--b\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\ntext\r\n" +
			"--b\r\nContent-Disposition: form-data; " + parameters + "\r\n\r\n" + parameters + "\r\n--b--\r\n"
		return n.do("POST", fid, form, "Content-Type", "multipart/form-data; boundary=b")
	}
	post(`name=file[]`).want(400)
	n.get(fid).want(404)
	for _, parameters := range []string{`name="file"; filename="27" screen.jpg"`, `name=file; filename=my picture.jpg`, `name=file[]; filename=a`} {
		post(parameters).want(201)
		n.get(fid).want(200).is(parameters)
	}
}
