// Package sectors has only tests. They give each kind of file of a volume a bad sector, at its start, middle and end, and then run all
// that reads the file. The disks are in memory, and the servers run in the test's process. So the same cluster also counts what writes
// and encodings ask of the disks.
package sectors
