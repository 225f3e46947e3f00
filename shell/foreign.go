package shell

// foreignCommands say what to type for the common commands of SeaweedFS's shell.
var foreignCommands = map[string]string{
	"lock":                         "leave it out: no command needs a lock",
	"unlock":                       "leave it out: no command needs a lock",
	"s3.configure":                 "use user.set -actions=Read,Write,List NAME and user.key NAME, or user.import with the file of -s3.config",
	"s3.user.create":               "use user.set NAME, and user.key NAME",
	"s3.clean.uploads":             "leave it out: gateways remove old uploads after -s3.uploadTime",
	"s3.bucket.quota.enforce":      "leave it out: s3.bucket.quota applies at once",
	"volume.fix.replication":       "use volume.replicate. The masters also repair by themselves",
	"volume.configure.replication": "use volume.copies",
	"volume.check.disk":            "use volume.check",
	"volumeServer.evacuate":        "use server.drain",
	"ec.encode":                    "use erasure.set auto",
	"ec.decode":                    "use erasure.set copies",
	"ec.rebuild":                   "leave it out: the masters rebuild shards by themselves, and erasure.status shows how far they are",
	"ec.balance":                   "use volume.balance",
	"cluster.check":                "use status",
	"cluster.ps":                   "use server.list",
	"cluster.raft.ps":              "use cluster.status",
}
