package vacuum

import (
	"weed/internal/blob"
	"weed/master/internal/term"
)

// A Copier says which volumes are being copied. Those are not vacuumed meanwhile.
type Copier interface {
	IsCopying(blob.VolumeID) bool
}

// Controller tells volume servers to compact their volumes.
type Controller struct {
	term   *term.Term
	copier Copier
}

// New returns the controller of a term.
func New(t *term.Term, copier Copier) *Controller { return &Controller{term: t, copier: copier} }

// Start vacuums at the configured threshold until the term ends.
func (vc *Controller) Start() { vc.term.Jobs.Start(vc.vacuumByItself) }
