package clusterid

// CopyError ends a server whose directories are a copy of the directories of a running server.
type CopyError struct {
	Of string // the address of the original, or "" if only the log of a child process has it
}

func (e *CopyError) Error() string {
	original := "a server that is running"
	if e.Of != "" {
		original = "the server at " + e.Of + ", which is running"
	}
	return "this server's directories are a copy of the directories of " + original + ". The copy would change the data of the original, " +
		"so it does not start. To make it an independent store, run weed detach on each of its machines. " +
		"To move the original here instead, stop the original, and copy its directories again"
}
