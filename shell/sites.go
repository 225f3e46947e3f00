package shell

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	"weed/internal/ops/gateway"
	"weed/internal/security/endpoint"
	"weed/internal/security/keyfile"
	"weed/internal/wire"
)

var siteCommands = []Spec{
	{
		Name: "site.key", Args: "site", Short: "Issue the key with which another site mirrors buckets to this site.",
		Long:    "Give the key to site.add at the other site. A new key replaces the old key of that link at once.",
		Example: "site.key -buckets=photos -endpoint=https://s3.a.example -o=b.key a", New: func() Command { return &siteSetup{do: wire.SiteKey} },
	},
	{
		Name: "site.add", Args: "site", Short: "Link this site with another site, to which buckets can then be mirrored.",
		Long: "The credentials are a file of site.key, or AWS_ACCESS_KEY_ID= and AWS_SECRET_ACCESS_KEY= of an administrator there.\n" +
			"An administrator's key is used once, to issue the key of the link, and is not kept.",
		Example: "site.add -endpoint=https://s3.b.example -credentials=b.key b", New: func() Command { return &siteSetup{do: wire.SiteAdd} },
	},
	{
		Name: "site.set", Args: "site", Short: "Change the endpoint or the rate of a link, or which buckets the other site may mirror here.",
		Example: "site.set -rate=20 b", New: func() Command { return &siteSetup{do: wire.SiteSet} },
	},
	{
		Name: "site.remove", Args: "site", Short: "Forget another site and the key of its link.",
		Example: "site.remove b", New: func() Command { return &siteSetup{do: wire.SiteRemove} },
	},
	{
		Name: "site.mirror", Args: "[bucket]", Short: "Mirror a bucket, or all buckets, to another site.",
		Long:    "The mirror serves reads, and refuses writes. The deletion of a bucket or of an encryption key never follows.",
		Example: "site.mirror -to=b photos", Complete: completeBuckets, New: func() Command { return &siteRole{do: wire.SiteMirror} },
	},
	{
		Name: "site.unlink", Args: "[bucket]", Short: "End the link of a bucket. Both sites keep what they have.",
		Long:    "At the home, the mirror stays read-only. At the mirror, the bucket becomes an ordinary bucket.",
		Example: "site.unlink photos", New: func() Command { return &siteRole{do: wire.SiteUnlink} },
	},
	{
		Name: "site.promote", Args: "[bucket]", Short: "Make this site the home of a bucket that it mirrors.",
		Long: "The old home stops taking writes, sends the rest, and becomes the mirror. With -force the old home is not asked.\n" +
			"The command first names what will behave differently. Without -force, -all refuses unless all users and buckets have arrived.",
		Example: "site.promote photos", New: func() Command { return &siteRole{do: wire.SitePromote} },
	},
	{
		Name: "site.demote", Args: "bucket", Short: "Make a bucket the mirror of a bucket with the same name at another site.",
		Long:    "Use it when both sites have written the bucket. site.accept then shows what would change.",
		Example: "site.demote -to=b photos", New: func() Command { return &siteRole{do: wire.SiteDemote} },
	},
	{
		Name: "site.accept", Args: "[bucket]", Short: "Show what a restored or new home would change at this mirror, and agree to it.",
		Example: "site.accept photos", New: func() Command { return &siteRole{do: wire.SiteAccept} },
	},
	{
		Name: "site.status", Short: "Show the other sites, and how far each mirror is behind.",
		Example: "site.status", New: func() Command { return new(siteStatus) },
	},
	{
		Name: "site.verify", Args: "[site]", Short: "Compare the buckets and the users whose home is here with their mirrors.",
		Long:    "Clients may go on writing. The command fails unless all buckets are equal.",
		Example: "site.verify b", New: func() Command { return new(siteVerify) },
	},
	{
		Name: "site.aside", Args: "[bucket]", Short: "List, restore or delete what a mirror has removed or replaced.",
		Long: "-restore with -since gives each key the state that it had at that time. With -id or -unsent, or without -since, it copies what is selected.\n" +
			"A restore writes as a client would, and deletes nothing permanently.",
		Example: "site.aside -since=2h -restore -to=recovered photos", New: func() Command { return new(siteAside) },
	},
}

// siteSetup is a command about the record of a site.
type siteSetup struct {
	output
	do                             string
	order                          wire.SiteOrder
	all                            bool
	ca, credentials, out, as, back string
}

func (c *siteSetup) Flags(f *Flags) {
	o := &c.order
	if c.output.Flags(f); c.do == wire.SiteRemove {
		return
	}
	f.String(&o.Endpoint, "endpoint", "url", "The S3 port of the other site.", nil)
	f.Switch(&o.PlainHTTP, "plainHTTP", "Allow http:// beyond this machine.")
	f.String(&c.ca, "ca", "file", "Trust these certificates for the endpoint, in place of the system's.", nil)
	f.list = append(f.list, flag{name: "rate", value: "MB", usage: "Send at most so many MB a second to that site. 0 is no limit.", set: func(text string) error {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return usageErrorf("-rate: %q is not a number of MB a second", text)
		}
		o.Rate = new(int64(n) << 20)
		return nil
	}})
	if c.do == wire.SiteAdd {
		f.String(&c.credentials, "credentials", "file", "The key of the link, or of an administrator of the other site.", nil)
		f.String(&c.as, "as", "name", "With an administrator's key: the name of this site at the other site. home by default.", nil)
		f.String(&c.back, "back", "url", "With an administrator's key: the S3 port of this site, for the time after a promotion.", nil)
		f.List(&o.Accepts, "buckets", "With an administrator's key: issue the link's key only for these buckets.", nil)
		return
	}
	f.List(&o.Accepts, "buckets", "The other site may mirror these buckets to this site.", nil)
	f.Switch(&c.all, "all", "The other site may mirror all of its buckets to this site, and its users.")
	if c.do == wire.SiteKey {
		f.String(&c.out, "o", "file", "Write the key into this new file, and do not print it.", nil)
	}
}

func (c *siteSetup) Check(args []string) (err error) {
	o := &c.order
	if o.Site, err = oneArg(args, "the name of the other site is"); err != nil {
		return err
	}
	switch o.Do = c.do; {
	case c.all && o.Accepts != nil:
		return usageErrorf("give -buckets or -all, not both")
	case c.all:
		o.Accepts = []string{"*"}
	case c.do == wire.SiteKey && o.Accepts == nil:
		return usageErrorf("say what the key is for: -buckets=photos,logs or -all")
	case c.do == wire.SiteAdd && (o.Endpoint == "" || c.credentials == ""):
		return usageErrorf("-endpoint and -credentials are needed")
	}
	for _, url := range []string{o.Endpoint, c.back} {
		if err := endpoint.Check(url, o.PlainHTTP); err != nil && url != "" {
			return usageErrorf("%v", err)
		}
	}
	return nil
}

func (c *siteSetup) Run(ctx context.Context, e *Env) error {
	if c.ca != "" {
		pem, err := os.ReadFile(c.ca)
		if err != nil {
			return err
		}
		c.order.CA = string(pem)
	}
	var notes []string
	var file *os.File
	var err error
	if c.do == wire.SiteAdd {
		notes, err = c.findKey(ctx, e)
	} else if c.out != "" { // before the old key is replaced
		if file, err = os.OpenFile(c.out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			defer func() { _ = file.Close() }() // Sync reports what matters
		}
	}
	if err != nil {
		return err
	}
	done, err := e.Filer.Sites(ctx, c.order)
	if file != nil && err == nil {
		_, err = fmt.Fprintln(file, done.Key)
		err, done.Key = errors.Join(err, file.Sync()), ""
	} else if file != nil {
		_ = os.Remove(c.out) // it is empty
	}
	if err != nil {
		return err
	}
	return c.print(e, done, func(w io.Writer) {
		fmt.Fprintf(w, map[string]string{wire.SiteKey: "Issued the key of the link with %s. Give it to site.add there.\n", wire.SiteSet: "Changed the site %s.\n",
			wire.SiteAdd: "Linked with %s. site.mirror -to=%[1]s mirrors a bucket there.\n", wire.SiteRemove: "Removed the site %s.\n"}[c.do], c.order.Site)
		if writeNotes(w, append(notes, done.Notes...)); done.Key != "" {
			fmt.Fprintf(w, "# It is shown only now:\n%s\n", done.Key)
		}
	})
}

func writeNotes(w io.Writer, notes []string) {
	for _, note := range notes {
		fmt.Fprintln(w, forTerminal(note))
	}
}

var linkKey = regexp.MustCompile(`weed-secret-[\w-]+`)

// findKey reads the key of the link from the credentials, or has the other site issue it.
func (c *siteSetup) findKey(ctx context.Context, e *Env) (notes []string, _ error) {
	text, err := keyfile.Text(c.credentials)
	if err != nil {
		return nil, err
	}
	c.order.Key = linkKey.FindString(text)
	admin, err := keyfile.Parse(text, os.Getenv("AWS_PROFILE"))
	switch {
	case c.order.Key != "" && (c.as != "" || c.back != "" || c.order.Accepts != nil):
		return nil, errors.New("-as, -back and -buckets need an administrator's key. With the key of a link, site.key has set them")
	case c.order.Key != "":
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("%s is no file of site.key, and %w", c.credentials, err)
	}
	if _, err := e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteStatus}); err != nil { // before the other site replaces a key
		return nil, err
	}
	issued, err := c.issueKey(ctx, admin.AccessKey, admin.Secret)
	c.order.Key, c.order.Accepts = issued.Key, nil
	return issued.Notes, err
}

func (c *siteSetup) issueKey(ctx context.Context, accessKey, secret string) (issued wire.SiteResult, _ error) {
	roots, err := endpoint.Roots(c.order.CA)
	if err != nil {
		return issued, err
	}
	order := wire.SiteOrder{Site: cmp.Or(c.as, "home"), Endpoint: c.back, PlainHTTP: c.order.PlainHTTP, Accepts: c.order.Accepts}
	if order.Accepts == nil {
		order.Accepts = []string{"*"}
	}
	document, _ := json.Marshal(&order) // its fields always encode
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true}
	other := gateway.Client{Transport: transport, Addresses: []string{strings.TrimSuffix(c.order.Endpoint, "/")}, AccessKey: accessKey, Secret: secret}
	response, err := other.Open(ctx, gateway.Request{Method: http.MethodPost, Bucket: wire.PathSiteKey[1:], Document: document})
	if err != nil {
		return issued, fmt.Errorf("%s has issued no key: %w", c.order.Endpoint, err)
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&issued)
	return issued, err
}
