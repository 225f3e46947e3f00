package console

import "weed/s3/keyring"

// A level is what a visitor may do. With a login, each level includes the levels below it.
type level int

const (
	stranger level = iota
	member         // has logged in with a key, and may do what the S3 gateway allows that key
	viewer         // may see the state of the cluster
	admin
)

// A route fills in the page of a visit, or responds by itself.
type route struct {
	needs level
	serve func(*visit) error
	// showsAgain says that a refused form is shown again, by the GET of the same path. That GET must need no higher level.
	showsAgain bool
}

var routes = map[string]route{
	"GET /ui/login":     {needs: stranger, serve: inLogin((*loginVisit).showLogin)},
	"POST /ui/login":    {needs: stranger, serve: inLogin((*loginVisit).logIn)},
	"POST /ui/disown":   {needs: stranger, serve: disown},
	"GET /ui/signon":    {needs: stranger, serve: inLogin((*loginVisit).beginSignOn)},
	"GET /ui/callback":  {needs: stranger, serve: inLogin((*loginVisit).finishSignOn)},
	"GET /ui/style.css": {needs: stranger, serve: asset("style.css", "text/css")},
	"GET /ui/live.js":   {needs: stranger, serve: asset("live.js", "text/javascript")},

	// These routes reach data only through openGateway.
	"POST /ui/logout":   {needs: member, serve: inLogin((*loginVisit).logOut)},
	"GET /ui/buckets":   {needs: member, serve: showBuckets},
	"POST /ui/buckets":  {needs: member, serve: createBucket, showsAgain: true},
	"GET /ui/settings":  {needs: member, serve: inBucketOf(showSettings)},
	"POST /ui/settings": {needs: member, serve: inBucketOf(saveSetting), showsAgain: true},
	"GET /ui/objects":   {needs: member, serve: inBucketOf(showObjects)},
	"POST /ui/objects":  {needs: member, serve: inBucketOf(changeObjects), showsAgain: true},
	"GET /ui/object":    {needs: member, serve: atObject(showObject)},
	"POST /ui/object":   {needs: member, serve: atObject(changeObject), showsAgain: true},
	"GET /ui/data":      {needs: member, serve: atObject(downloadObject)},
	"PUT /ui/data":      {needs: member, serve: atObject(uploadObject)},
	"GET /ui/thumbnail": {needs: member, serve: atObject(showThumbnail)},

	"GET /ui/":            {needs: viewer, serve: inCluster((*clusterVisit).showOverview)},
	"GET /ui/servers":     {needs: viewer, serve: inCluster((*clusterVisit).showServers)},
	"GET /ui/disks":       {needs: viewer, serve: inCluster((*clusterVisit).showDisks)},
	"GET /ui/server":      {needs: viewer, serve: inCluster((*clusterVisit).showServer)},
	"GET /ui/volumes":     {needs: viewer, serve: inCluster((*clusterVisit).showVolumes)},
	"GET /ui/volume":      {needs: viewer, serve: inCluster((*clusterVisit).showVolume)},
	"GET /ui/collections": {needs: viewer, serve: inCluster((*clusterVisit).showCollections)},
	"GET /ui/collection":  {needs: viewer, serve: inCluster((*clusterVisit).showCollection)},

	"GET /ui/files":      {needs: admin, serve: inFiles((*fileVisit).showFiles)},
	"GET /ui/content":    {needs: admin, serve: inFiles((*fileVisit).download)},
	"PUT /ui/content":    {needs: admin, serve: inFiles((*fileVisit).upload)},
	"GET /ui/trace":      {needs: admin, serve: showTrace},
	"POST /ui/key":       {needs: admin, serve: (*visit).takeKey},
	"GET /ui/keys":       {needs: admin, serve: showKeys},
	"GET /ui/newkey":     {needs: admin, serve: showNewKey},
	"POST /ui/newkey":    {needs: admin, serve: createKey, showsAgain: true},
	"GET /ui/users":      {needs: admin, serve: showUsers},
	"POST /ui/users":     {needs: admin, serve: saveEntry(keyring.User), showsAgain: true},
	"POST /ui/groups":    {needs: admin, serve: saveEntry(keyring.Group), showsAgain: true},
	"GET /ui/groups":     {needs: admin, serve: showGroups},
	"GET /ui/policies":   {needs: admin, serve: showPolicies},
	"POST /ui/policies":  {needs: admin, serve: saveUserPolicy, showsAgain: true},
	"GET /ui/providers":  {needs: admin, serve: showProviders},
	"POST /ui/providers": {needs: admin, serve: saveProvider, showsAgain: true},
	"POST /ui/actions":   {needs: admin, serve: inJobs((*jobVisit).startJob)},
	"GET /ui/actions":    {needs: admin, serve: inJobs((*jobVisit).showJobs)},
	"GET /ui/action":     {needs: admin, serve: inJobs((*jobVisit).showJob)},
	"POST /ui/action":    {needs: admin, serve: inJobs((*jobVisit).answerJob)},
}
