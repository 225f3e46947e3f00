package chunks

import (
	"crypto/md5"
	"errors"

	"weed/filer/codec"
	"weed/filer/store"
)

// Pending is a content that has become blobs. The caller has to call Settle or Abort.
type Pending struct {
	Chunks []codec.Chunk
	claims *claims
	slots  []slot
	MD5    [md5.Size]byte
	Size   int64
	Mime   string // guessed from the first bytes, "" if they say nothing
}

// Uses returns the fids that the change of the store has to mark as used.
func (in *Pending) Uses() []store.Use {
	uses := make([]store.Use, len(in.slots))
	for i, s := range in.slots {
		uses[i] = s.use()
	}
	return uses
}

// Settle takes the outcome of the change that refers to the chunks. After an error they are deleted, unless the change did come about.
func (in *Pending) Settle(err error) {
	if err == nil {
		in.claims.settle(in.slots...)
		return
	}
	if errors.Is(err, store.ErrClaimLost) {
		in.claims.giveUpAll(in.claims.now())
	}
	in.Abort()
}

// Abort deletes the chunks, to which nothing refers.
func (in *Pending) Abort() { in.claims.abandon(in.slots...) }
