package wire

// RecheckBytes is the length of the end of a download that a volume server holds back until it knows that the blob is still intact.
// A response that breaks off exactly there may have had wrong bytes, so it must not be continued from another copy. The number is odd,
// so that other failures hardly ever meet it.
const RecheckBytes = 256<<10 + 13
