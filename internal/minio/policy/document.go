package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// maxDocumentBytes is the longest policy that MinIO accepts, with space for indentation.
const maxDocumentBytes = 64 << 10

// texts is a list that JSON may write as its only element. MinIO writes the values of some conditions as numbers or booleans.
type texts []string

func (t *texts) UnmarshalJSON(data []byte) error {
	items := []json.RawMessage{data}
	if data[0] == '[' || data[0] == 'n' {
		if err := json.Unmarshal(data, &items); err != nil {
			return err
		}
	}
	for _, item := range items {
		text := string(item)
		if bytes.ContainsAny(item[:1], "[{n") || item[0] == '"' && json.Unmarshal(item, &text) != nil {
			return fmt.Errorf("a string is expected instead of %.40s", item)
		}
		*t = append(*t, text)
	}
	slices.Sort(*t) // MinIO writes its sets in a new order each time, and an import must not take that for a change
	return nil
}

// A statement has the same form in MinIO and in weed.
type statement struct {
	Sid         string `json:",omitempty"`
	Effect      string
	Principal   json.RawMessage             `json:",omitempty"`
	Action      texts                       `json:",omitempty"`
	NotAction   texts                       `json:",omitempty"`
	Resource    texts                       `json:",omitempty"`
	NotResource texts                       `json:",omitempty"`
	Condition   map[string]map[string]texts `json:",omitempty"`
}

func (s *statement) denies() bool { return s.Effect == "Deny" }

// read refuses an unknown field, because the field might take rights away.
func read(document []byte) ([]statement, error) {
	if len(document) > maxDocumentBytes {
		return nil, fmt.Errorf("the policy has more than %d bytes", maxDocumentBytes)
	}
	var p struct {
		Version, ID string
		Statement   json.RawMessage
	}
	var all []statement
	err := decode(document, &p)
	if err == nil && bytes.HasPrefix(p.Statement, []byte("{")) {
		all = make([]statement, 1)
		err = decode(p.Statement, &all[0])
	} else if err == nil && p.Statement != nil {
		err = decode(p.Statement, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("the policy can't be read: %w", err)
	}
	for i := range all {
		s := &all[i]
		if s.Effect != "Allow" && !s.denies() || (s.Action == nil) == (s.NotAction == nil) || s.Resource != nil && s.NotResource != nil {
			return nil, fmt.Errorf("statement %d needs the Effect Allow or Deny, either Action or NotAction, and not both Resource and NotResource", i+1)
		}
	}
	return all, nil
}

func decode[T any](text []byte, into *T) error {
	if !json.Valid(text) {
		return errors.New("it is not JSON")
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// write returns a document without white space.
func write(statements ...statement) []byte {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	_ = e.Encode(struct { // these types have no error
		Version   string
		Statement []statement
	}{"2012-10-17", statements})
	return bytes.TrimSpace(text.Bytes())
}

// cut returns statements that together have the effect of s, and that each fit into a document of maxBytes.
func (s statement) cut(maxBytes int) ([]statement, error) {
	if len(write(s)) <= maxBytes {
		return []statement{s}, nil
	}
	if len(s.Resource) < 2 {
		return nil, fmt.Errorf("it does not fit into %d bytes", maxBytes)
	}
	first, second := s, s
	first.Resource, second.Resource = s.Resource[:len(s.Resource)/2], s.Resource[len(s.Resource)/2:]
	a, err1 := first.cut(maxBytes)
	b, err2 := second.cut(maxBytes)
	if err1 != nil {
		return nil, err1
	}
	return slices.Concat(a, b), err2
}

// pack distributes statements that cut has returned over documents.
func pack(statements []statement, maxBytes int) (documents [][]byte) {
	for len(statements) > 0 {
		n := 1
		for n < len(statements) && len(write(statements[:n+1]...)) <= maxBytes {
			n++
		}
		documents, statements = append(documents, write(statements[:n]...)), statements[n:]
	}
	return documents
}

// Join returns a stored policy as one document. With admin it has MinIO's statement for that, so that Translate gives the policy back.
func Join(documents [][]byte, admin bool) []byte {
	if len(documents) == 1 && !admin {
		return documents[0]
	}
	var all []statement
	if admin {
		all = append(all, statement{Effect: "Allow", Action: texts{"admin:*"}})
	}
	for _, document := range documents {
		some, _ := read(document) // pack has written it
		all = append(all, some...)
	}
	return write(all...)
}
