package console

import (
	"fmt"

	"weed/internal/cluster/problems"
	"weed/internal/text/spelling"
)

// A spaceView is the account of space, as one stacked bar.
type spaceView struct {
	Summary string
	Parts   []spaceSlice
	Returns []spaceSlice // the parts that say when their space comes back
}

// A spaceSlice is a part of the bar. Its Name is a class in assets/style.css.
type spaceSlice struct {
	problems.SpacePart
	Size, X, Width string
}

func spaceViewOf(space *problems.Space, style spelling.Style) spaceView {
	view := spaceView{Summary: space.String()}
	if len(space.Parts) > 0 { // the line of weed status counts one copy of the metadata, which would contradict the bar
		view.Summary = fmt.Sprintf("About %s more fit. The disks have %s in all.", size(space.UsableBytes).Text, size(space.RawBytes).Text)
	}
	share := func(bytes uint64) string {
		return fmt.Sprintf("%.2f%%", 100*float64(bytes)/float64(max(space.RawBytes, 1)))
	}
	var before uint64
	for _, part := range space.Parts {
		if part.Bytes == 0 {
			continue
		}
		part.Command = style.Command(part.Command)
		slice := spaceSlice{part, size(part.Bytes).Text, share(before), share(part.Bytes)}
		view.Parts, before = append(view.Parts, slice), before+part.Bytes
		if part.Returns != "" || part.Command != "" {
			view.Returns = append(view.Returns, slice)
		}
	}
	return view
}
