package node

import (
	"cmp"
	"context"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/cluster/clusterid"
)

const acceptStoreFlag = "acceptStore"

// pins say which store each server of a process belongs to. They differ if the operator has mixed the directories or the databases of two stores.
type pins struct {
	master, volume, front clusterid.Pin
}

// registerAcceptStore is for the commands with metadata, and for weed server.
func (f *nodeFlags) registerAcceptStore(flags *pflag.FlagSet) {
	flags.StringVar(&f.acceptStore, acceptStoreFlag, "", "Give the metadata to the store with this `id`, as after a restore. In weed server, a master "+
		"without volumes takes that store over. weed status prints the id when the flag is needed. Give it for one start only.")
}

// accept takes the value of -acceptStore.
func (p *pins) accept(text string) error {
	wanted, err := clusterid.ParseLine([]byte(text))
	if err != nil {
		return cli.BadValue(acceptStoreFlag, err)
	}
	p.master.Wanted, p.front.Wanted = wanted, wanted
	return nil
}

func (p *pins) of(role string) *clusterid.Pin {
	switch role {
	case "master":
		return &p.master
	case "volume":
		return &p.volume
	}
	return &p.front
}

// send is the Sender of the clients that work for the whole process.
func (p *pins) send(context.Context) (clusterid.Line, error) {
	return cmp.Or(p.master.Line(), p.volume.Line(), p.front.Line()), nil
}
