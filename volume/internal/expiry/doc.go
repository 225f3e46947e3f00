// Package expiry counts the expired blobs of a volume server, so that the masters see them as garbage.
//
// A count reads the attributes of every blob in a volume. So it runs only for a volume in which a blob has expired since the last count,
// and only when the space is needed, or when an operator asks for a vacuum. Otherwise the scrub counts these blobs on its way.
package expiry
