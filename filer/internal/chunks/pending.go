package chunks

import (
	"crypto/md5"
	"errors"

	"weed/filer/codec"
	"weed/filer/store"
)

// Pending is an uploaded content that no record refers to yet. The caller must call Settle or Abort.
type Pending struct {
	Chunks []codec.Chunk
	claims *claims
	slots  []slot
	MD5    [md5.Size]byte
	Size   int64
	Mime   string // guessed from the first bytes; "" if there is no guess
}

// Uses returns the fids that the change of the store has to mark as used.
func (in *Pending) Uses() []store.Use { return usesOf(in.slots) }

// Settle takes the outcome of the change that refers to the chunks. After an error the chunks are deleted, unless the change took effect anyway.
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
