package wire

// RecheckBytes is what a download lacks if its volume server has found the blob damaged shortly before the end. Such a response may have had
// wrong bytes, so it must not be continued from another copy. No write of a sound download ends there, so other failures hardly ever do.
const RecheckBytes = 256<<10 + 13
