//go:build integration && linux

package life

import (
	"crypto/md5" //nolint:gosec // S3 wants Content-MD5
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
	"weed/s3/request"
)

// clients are one goroutine for plain objects, and one for each feature.
type clients struct {
	*life
	ledger     ledger
	keys       keyLedger
	registers  registers
	buckets    []string
	bucketHome atomic.Pointer[store]

	// Each of these leads to one watcher of the truth.
	failedReads, failedWrites, unsyncedWrites chan complaint

	gate    sync.RWMutex // each request holds it for reading
	release func()       // ends the step "rest"
}

// hold lets the clients wait.
func (c *clients) hold() (release func()) {
	if c.release != nil { // they rest already
		return func() {}
	}
	c.gate.Lock()
	return sync.OnceFunc(c.gate.Unlock)
}

// rest holds the clients until the step "losses". Every copy of the metadata then gets the last change.
func (l *life) rest([]string) {
	l.clients.release = l.clients.hold()
	l.await("all copies are in sync", patience, l.home.checkSynced)
}

func (c *clients) storeOf(port int) *store {
	if port == objectPort {
		return c.bucketHome.Load()
	}
	return c.home
}

func (c *clients) summary() string {
	return fmt.Sprintf("%d writes were acknowledged, and %d had an unknown outcome", c.ledger.acknowledged, c.ledger.uncertain)
}

func fieldOf(header string) request.Field {
	name, value, _ := strings.Cut(header, ": ")
	return request.Field{Name: strings.ToLower(name), Value: value}
}

func digestOf(body []byte) string {
	sum := md5.Sum(body) //nolint:gosec // see the import
	return "Content-MD5: " + base64.StdEncoding.EncodeToString(sum[:])
}

// A feature has a bucket of its name, unless it has another port.
type feature struct {
	write            func(*client)
	header           string // of the bucket's creation
	setting, content string // of the bucket
}

var allFeatures = map[string]feature{
	"objects":    {write: func(c *client) { c.overwrite(objectPort) }},
	"files":      {write: func(c *client) { c.overwrite(filePort) }},
	"encryption": {write: func(c *client) { c.overwrite(objectPort, "x-amz-server-side-encryption: AES256") }},
	"versions":   {write: (*client).addVersion, setting: "versioning", content: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"},
	"locks":      {write: (*client).addLocked, header: "x-amz-bucket-object-lock-enabled: true"},
	"lifecycle": {write: (*client).addExpiring, setting: "lifecycle", content: "<LifecycleConfiguration><Rule><Status>Enabled</Status>" +
		"<Filter><Prefix>brief/</Prefix></Filter><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"},
	"multipart":  {write: (*client).uploadInParts},
	"copies":     {write: (*client).copyObject},
	"conditions": {write: (*client).compareAndSwap},
	"blobs":      {write: (*client).addBlob},
	"keys":       {write: (*client).changeKey},
}

func (l *life) startClients(names []string) {
	c := &clients{life: l}
	l.clients = c
	c.bucketHome.Store(l.home)
	names = append([]string{"objects"}, names...)
	for _, name := range names {
		if name == "files" || name == "blobs" {
			continue
		}
		f := allFeatures[name]
		c.buckets = append(c.buckets, name)
		l.await("the bucket "+name+" is created", patience, func() error {
			a := l.home.send(objectPort, 0, http.MethodPut, "/"+name, nil, slices.DeleteFunc([]string{f.header}, func(h string) bool { return h == "" })...)
			if f.setting != "" && (succeeded(a) || a.Status == http.StatusConflict) {
				a = l.home.send(objectPort, 0, http.MethodPut, "/"+name+"?"+f.setting, []byte(f.content), digestOf([]byte(f.content)))
			}
			return a.Want(http.StatusOK)
		})
	}
	if slices.Contains(names, "conditions") { // a rival
		names = append(names, "conditions")
	}
	c.watchTruth()
	for i, name := range names {
		one := &client{clients: c, name: name, number: i, random: rand.New(rand.NewPCG(l.random.Uint64(), 0))}
		l.background.Go(one.run)
	}
}

// A client has a bounded number of items, so that the live data stays small.
type client struct {
	*clients
	name    string
	number  int
	random  *rand.Rand
	created int
	own     []*item
}

const liveItems = 40

func (c *client) run() {
	for pause.For(c.ctx, 400*time.Millisecond) {
		if !c.gate.TryRLock() {
			continue
		}
		allFeatures[c.name].write(c)
		if it := c.anyItem(); it != nil {
			s, turn := c.storeOf(it.port), c.turn()
			if c.verify(it, turn, false) != nil {
				complain(c.failedReads, s, func() error {
					_, err := it.read(s, turn)
					return err
				})
			} else if it.port == blobPort {
				c.askAllServers(it)
			}
		}
		c.gate.RUnlock()
	}
}

// verify returns the error of a read that fails, and ends the life if the read is wrong. Nobody may write the item meanwhile.
func (c *clients) verify(it *item, turn int, isFinal bool) error {
	found, err := it.read(c.storeOf(it.port), turn)
	if err != nil {
		return err
	}
	if err := c.ledger.judge(it, found, isFinal); err != nil {
		c.violate("promises", "%v", err)
	}
	return nil
}

// askAllServers reads a blob also where the masters do not list it, such as on the target of a move. A server may fail or redirect, but
// must not give a wrong answer.
func (c *clients) askAllServers(it *item) {
	addresses := c.home.volumeServers()
	answers := make([]testcluster.Answer, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() { answers[i] = testcluster.DoWithin(time.Second, http.MethodGet, "http://"+address+it.path, "") })
	}
	all.Wait()
	for i, a := range answers {
		if found, failed := it.contentIn(a); failed == nil {
			if err := c.ledger.judge(it, found, false); err != nil {
				c.violate("promises", "%s: %v", addresses[i], err)
			}
		}
	}
}

func (c *client) turn() int { return c.random.IntN(allTurns) }

func (c *client) anyItem() *item {
	if c.own = slices.DeleteFunc(c.own, c.ledger.isLost); len(c.own) == 0 {
		return nil
	}
	return c.own[c.random.IntN(len(c.own))]
}

// body is small enough for the metadata, or one chunk, or several chunks. An object of the two largest kinds may be a stripe.
func (c *client) body() []byte {
	switch n := c.random.IntN(40); {
	case n == 0:
		return newBody(c.random, 1<<20+c.random.IntN(1<<19))
	case n == 1:
		return newBody(c.random, stripeBytes+c.random.IntN(1000))
	case n < 11:
		return newBody(c.random, 1+c.random.IntN(4096))
	}
	return newBody(c.random, 5000+c.random.IntN(60_000))
}

func (c *client) newPath(folder string) string {
	c.created++
	return fmt.Sprintf("/%s/%s%d.", c.name, folder, c.created) // the dot keeps one name from beginning another
}

func (c *client) adopt(port int, path string, first content) *item {
	it := c.ledger.add(port, path, first)
	c.own = append(c.own, it)
	return it
}

func (c *client) put(it *item, headers ...string) {
	body, turn := c.body(), c.turn()
	a := c.ledger.write(it, contentOf(body), func() testcluster.Answer {
		return c.storeOf(it.port).send(it.port, turn, http.MethodPut, it.path, body, headers...)
	})
	c.noteWrite(a, it.port, turn, len(body))
}

// trim deletes an item once the client has enough of them. The ledger goes on to check that the item stays deleted.
func (c *client) trim(headers ...string) {
	if len(c.own) <= liveItems {
		return
	}
	i := c.random.IntN(len(c.own))
	it := c.own[i]
	if a := c.remove(it, c.turn(), headers...); succeeded(a) || a.Status == http.StatusNotFound {
		c.own = slices.Delete(c.own, i, i+1)
		c.ledger.mark(&it.isDone)
	}
}

func (c *clients) remove(it *item, turn int, headers ...string) testcluster.Answer {
	s := c.storeOf(it.port)
	return c.ledger.write(it, content{}, func() testcluster.Answer {
		if it.port != blobPort {
			return s.send(it.port, turn, http.MethodDelete, it.path, nil, headers...)
		}
		url, token, lookup := s.locate(turn, it.path)
		if url == "" {
			return testcluster.Answer{Status: max(lookup.Status, http.StatusBadRequest)}
		}
		return testcluster.DoWithin(requestTime, http.MethodDelete, url, "", "Authorization: "+token)
	})
}

func (c *client) overwrite(port int, headers ...string) {
	it := c.anyItem()
	if it == nil || c.random.IntN(2) == 0 {
		it = c.adopt(port, c.newPath(""), content{})
	}
	c.put(it, headers...)
	c.trim()
}

func (c *client) addVersion() {
	c.putVersion(fmt.Sprint("/versions/", c.random.IntN(5), "."))
	c.trim()
}

// putVersion leaves a version out of the ledger if its id has not arrived.
func (c *client) putVersion(path string, headers ...string) {
	body := c.body()
	a := c.storeOf(objectPort).send(objectPort, c.turn(), http.MethodPut, path, body, append(headers, digestOf(body))...)
	if succeeded(a) {
		c.adopt(objectPort, path+"?versionId="+a.Header.Get("x-amz-version-id"), contentOf(body))
	}
}

const bypassLock = "x-amz-bypass-governance-retention: true"

func lockHeaders() []string {
	return []string{"x-amz-object-lock-mode: GOVERNANCE", "x-amz-object-lock-retain-until-date: " + time.Now().Add(24*time.Hour).UTC().Format(time.RFC3339)}
}

func (c *client) addLocked() {
	c.putVersion(c.newPath(""), lockHeaders()...)
	if it := c.anyItem(); it != nil {
		// The ledger is not told, so it also notices if a refused deletion takes effect.
		was, isCertain := c.ledger.known(it)
		if a := c.storeOf(objectPort).send(objectPort, c.turn(), http.MethodDelete, it.path, nil); succeeded(a) && isCertain && was != (content{}) {
			c.violate("promises", "the locked version %s was deleted", it)
		}
	}
	c.trim(bypassLock)
}

func (c *client) addExpiring() {
	if c.random.IntN(2) == 0 {
		c.overwrite(objectPort)
		return
	}
	it := c.ledger.add(objectPort, c.newPath("brief/"), content{})
	c.ledger.mark(&it.expires)
	c.put(it)
}

func (c *client) copyObject() {
	source := c.anyItem()
	if source == nil || c.random.IntN(2) == 0 {
		c.overwrite(objectPort)
		return
	}
	if copied, isCertain := c.ledger.known(source); isCertain && copied != (content{}) {
		it := c.adopt(objectPort, c.newPath(""), content{})
		c.ledger.write(it, copied, func() testcluster.Answer {
			return withLateError(c.storeOf(objectPort).send(objectPort, c.turn(), http.MethodPut, it.path, nil, "x-amz-copy-source: "+source.path))
		})
		c.trim()
	}
}

// withLateError corrects the status of a slow request, which gets 200 before its outcome is known.
func withLateError(a testcluster.Answer) testcluster.Answer {
	if succeeded(a) && strings.Contains(string(a.Body), "<Error>") {
		a.Status = http.StatusInternalServerError
	}
	return a
}

var uploadID = regexp.MustCompile(`<UploadId>([^<]+)`)

// uploadInParts has two parts only now and then, because each part but the last has at least 5 MiB.
func (c *client) uploadInParts() {
	s, path, parts := c.storeOf(objectPort), c.newPath(""), [][]byte{c.body()}
	id := uploadID.FindSubmatch(s.send(objectPort, c.turn(), http.MethodPost, path+"?uploads", nil).Body)
	if id == nil {
		return
	}
	if c.random.IntN(60) == 0 {
		parts = [][]byte{newBody(c.random, 5<<20), c.body()}
	}
	upload, list := path+"?uploadId="+string(id[1]), ""
	for i, part := range parts {
		a := s.send(objectPort, c.turn(), http.MethodPut, fmt.Sprint(upload, "&partNumber=", i+1), part)
		if !succeeded(a) {
			s.send(objectPort, c.turn(), http.MethodDelete, upload, nil)
			return
		}
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, a.Header.Get("ETag"))
	}
	c.ledger.write(c.adopt(objectPort, path, content{}), contentOf(slices.Concat(parts...)), func() testcluster.Answer {
		return withLateError(s.send(objectPort, c.turn(), http.MethodPost, upload, []byte("<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>")))
	})
	c.trim()
}

func (c *client) addBlob() {
	body := newBody(c.random, 1+c.random.IntN(60_000))
	if path, err := c.home.submit(c.turn(), "", body, requestTime); err == nil {
		c.adopt(blobPort, path, contentOf(body))
	}
	c.trim()
}

// submit stores a blob, and returns its path.
func (s *store) submit(turn int, query string, body []byte, limit time.Duration) (string, error) {
	form, kind := testcluster.Form("blob", string(body))
	masters := s.addresses(blobPort)
	a := testcluster.DoWithin(limit, http.MethodPost, "http://"+masters[turn%len(masters)]+"/submit?"+query, form, kind, adminLogin)
	if err := errorOf(a); err != nil {
		return "", err
	}
	var stored struct{ FID string }
	err := json.Unmarshal(a.Body, &stored)
	return "/" + stored.FID, err
}
