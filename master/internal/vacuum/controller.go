package vacuum

import (
	"errors"

	"weed/internal/blob"
	"weed/master/internal/term"
	"weed/master/state"
)

// A Copier says which volumes are being copied. Those are not vacuumed meanwhile.
type Copier interface {
	IsCopying(blob.VolumeID) bool
	// IsStarved reports whether a volume lacks a copy that needs a vacuum to come back.
	IsStarved(*state.Volume) bool
}

// A Coder erasure-codes volumes. It vacuums coded volumes itself, because they are copies until they are encoded again.
type Coder interface {
	// AdmitVacuum keeps the coder away from a volume until done is called. If it returns an error instead, the coder vacuums the volume later.
	AdmitVacuum(blob.VolumeID) (done func(), err error)
}

// ErrLater is the kind of error for a volume that the Coder vacuums in the background.
var ErrLater = errors.New("it is vacuumed in the background")

// Controller tells volume servers to compact their volumes.
type Controller struct {
	term   *term.Term
	copier Copier
	coder  Coder // see Start
}

// New returns the controller of a term.
func New(t *term.Term, copier Copier) *Controller { return &Controller{term: t, copier: copier} }

// Start vacuums at the configured threshold until the term ends.
func (vc *Controller) Start(coder Coder) {
	vc.coder = coder
	vc.term.Jobs.Start(vc.vacuumByItself)
}
