//go:build integration && linux

package life

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/filer/codec"
	"weed/filer/objects"
	metadata "weed/filer/store"
	"weed/internal/erasure/stripe"
	"weed/internal/test/testcluster"
)

// stripeBytes is enough for a stripe of 6+2, which is the widest scheme of a life. The last piece is shorter than the others.
const stripeBytes = 6*stripe.MinPieceBytes + 1

// stripedKeys returns the keys of the rows that name stripes, of any scheme or of a given one. The key of a part begins with the id of its upload.
func (s *store) stripedKeys(scheme ...string) (keys []string, _ error) {
	file := filepath.Join(s.t.TempDir(), "rows")
	if _, err := s.tryShell("fs.meta.save -o=" + file); err != nil {
		return nil, err
	}
	dump, err := os.ReadFile(file)
	s.must(err)
	suits := func(c codec.Chunk) bool {
		return c.IsFragment() && (len(scheme) == 0 || scheme[0] == fmt.Sprintf("%d+%d", c.Fragment.Data, c.Fragment.Parity))
	}
	for line := range strings.Lines(string(dump)) {
		var row metadata.Row
		if s.must(json.Unmarshal([]byte(line), &row)); row.Head == nil {
			continue
		}
		chunks, err := objects.Chunks(&row)
		if s.must(err); slices.ContainsFunc(chunks, suits) {
			keys = append(keys, row.Key)
		}
	}
	return keys, nil
}

// writeObject sends a request that gives an object of the ledger a content.
func (l *life) writeObject(it *item, next []byte, method, query string, body []byte, headers ...string) error {
	return errorOf(l.clients.ledger.write(it, contentOf(next), func() testcluster.Answer {
		return withLateError(l.home.send(objectPort, l.random.IntN(allTurns), method, it.path+query, body, headers...))
	}))
}

// awaitStripes repeats a write until the rows with all keys that it returns are striped. A store writes copies while it has no open set.
func (l *life) awaitStripes(write func() (keys []string, _ error), scheme ...string) {
	l.await("large objects are stored as stripes", patience, func() error {
		keys, err := write()
		if err != nil {
			return err
		}
		striped, err := l.home.stripedKeys(scheme...)
		for _, key := range keys {
			if !slices.ContainsFunc(striped, func(has string) bool { return strings.HasPrefix(has, key) }) {
				return errors.Join(err, errors.New(key+" has no stripe"), l.home.checkGreen())
			}
		}
		return nil
	})
}

// addStripes stores a plain, a copied, an encrypted, a multipart and a locked object as stripes. The step may name their scheme.
func (l *life) addStripes(scheme []string) {
	stem, body := fmt.Sprintf("striped-%x-", l.random.Uint64()), newBody(l.random, stripeBytes)
	add := func(kind string) *item { return l.clients.ledger.add(objectPort, "/objects/"+stem+kind, content{}) }
	plain, copied, encrypted, parts := add("plain"), add("copied"), add("encrypted"), add("parts")
	l.awaitStripes(func() ([]string, error) {
		return []string{stem + "plain"}, l.writeObject(plain, body, http.MethodPut, "", body)
	}, scheme...)
	l.awaitStripes(func() ([]string, error) {
		id := string(uploadID.FindSubmatch(l.insist(objectPort, 0, http.MethodPost, parts.path+"?uploads", nil).Body)[1])
		part := l.insist(objectPort, 1, http.MethodPut, parts.path+"?partNumber=1&uploadId="+id, body)
		keys := []string{stem + "copied", stem + "encrypted", id}
		if slices.Contains(l.clients.buckets, "locks") {
			path := "/locks/" + stem + "locked"
			version := l.insist(objectPort, 2, http.MethodPut, path, body, append(lockHeaders(), digestOf(body))...).Header.Get("x-amz-version-id")
			l.clients.ledger.add(objectPort, path+"?versionId="+version, contentOf(body))
			keys = append(keys, stem+"locked")
		}
		return keys, errors.Join(
			l.writeObject(copied, body, http.MethodPut, "", nil, "x-amz-copy-source: "+plain.path),
			l.writeObject(encrypted, body, http.MethodPut, "", body, "x-amz-server-side-encryption: AES256"),
			l.writeObject(parts, body, http.MethodPost, "?uploadId="+id, completionOf(part)))
	})
	l.writesStripes = true
}

// completionOf returns the body that completes an upload of one part.
func completionOf(part testcluster.Answer) []byte {
	return fmt.Appendf(nil, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>", part.Header.Get("ETag"))
}

// addUnstriped stores a large object in a store that must not write stripes.
func (l *life) addUnstriped([]string) {
	key, body := fmt.Sprintf("unstriped-%x.", l.random.Uint64()), newBody(l.random, stripeBytes)
	it := l.clients.ledger.add(objectPort, "/objects/"+key, content{})
	l.await("a large object is stored as copies", patience, func() error {
		if err := l.writeObject(it, body, http.MethodPut, "", body); err != nil {
			return err
		}
		striped, err := l.home.stripedKeys()
		if slices.Contains(striped, key) {
			return errors.New("it is a stripe")
		}
		return err
	})
	l.writesStripes = false
}

// isColumn reports whether a file is the log of a column. It asks no server, because the store may be down.
func isColumn(path string) bool {
	stem, isLog := strings.CutSuffix(path, ".dat")
	if !isLog {
		return false
	}
	var meta struct{ Column *struct{} }
	text, err := os.ReadFile(stem + ".meta")
	return err == nil && json.Unmarshal(text, &meta) == nil && meta.Column != nil
}
