package importer

import (
	"maps"
	"slices"

	"weed/filer/objects"
)

// looksDone reports whether the listings show the same versions of a key in the same order.
func looksDone(there, here []version) bool {
	return slices.EqualFunc(there, here, func(a, b version) bool { return a.Version() == b.Version() && looksSame(&a, &b) })
}

// looksSame reports whether the source's listing shows nothing new about a version.
func looksSame(there, here *version) bool {
	return sameContent(there, here) && there.Modified.Equal(here.Modified) && there.StorageClass == here.StorageClass &&
		(!there.hinted || sameMarks(&there.Object, &here.Object) && maps.Equal(there.Metadata, here.Metadata))
}

func sameContent(a, b *version) bool {
	return a.DeleteMarker == b.DeleteMarker && a.ETag == b.ETag && a.Size == b.Size
}

// sameMarks compares what a client can change without a new version.
func sameMarks(a, b *objects.Object) bool {
	return maps.Equal(a.Tags, b.Tags) && a.Lock.Mode == b.Lock.Mode && a.Lock.Until.Equal(b.Lock.Until) && a.Lock.Hold == b.Lock.Hold && a.HoldOff == b.HoldOff
}

// order gives the source's versions of a key their places. Both lists go from new to old, and here has only the versions that stay.
//
// A stored version keeps its generation, unless older versions need more places than there are below it. So versions only move up,
// and no two collide if they are written from new to old. A version that can't be read leaves a gap, into which it fits later.
func order(there, here []version) {
	listed := make(map[string]*version, len(there))
	for i := range there {
		listed[there[i].Version()] = &there[i]
	}
	kept, taken := make(map[string]*version, len(here)), map[uint64]bool{}
	for i := range here {
		h := &here[i]
		// A null version that the source has replaced may belong anywhere now. Until then it keeps its place, like a version that is not listed.
		if t := listed[h.Version()]; t != nil && (h.Version() != objects.NullVersion || sameContent(t, h) && t.Modified.Equal(h.Modified)) {
			kept[h.Version()] = h
		} else {
			taken[h.Generation] = true
		}
	}
	var next uint64
	var previous, born int64
	for i, t := range slices.Backward(there) {
		isFirstNull := i == len(there)-1 && t.Version() == objects.NullVersion
		if i == len(there)-1 && !isFirstNull {
			next, born = 1, t.Modified.UnixNano()
		}
		if len(here) > 0 { // a restore takes versions with different values for different histories
			born = here[0].Born
		}
		v, h := &there[i], kept[t.Version()]
		if v.Previous, v.Born = previous, born; h != nil && h.Generation >= next {
			next, v.Previous = h.Generation, h.Previous
		}
		for taken[next] && next > 0 {
			next++
		}
		v.Generation, previous = next, t.Modified.UnixNano()
		next++
	}
}
