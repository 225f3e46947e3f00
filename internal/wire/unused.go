package wire

// NeverWritten as ExpireVolume.ModifiedAtSecond asks the primary to expire a volume, with or without a time to live, if its log has
// never had a record. The volume then refuses all writes, also after a restart. Servers up to 0.8.0 always respond with 409.
const NeverWritten = -1
