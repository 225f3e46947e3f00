package node

import (
	"log/slog"
	"os"

	"weed/cmd/internal/cli"
	"weed/internal/security/certexpiry"
)

const certificateKept = "the certificate was not reloaded: the previous one stays in effect"

// A reloader holds the files that a process reads again on SIGHUP. The flags add their files before the servers start.
type reloader struct {
	certificates []*certificateLoader
	identities   *identityLoader // nil without -s3.config
	expiry       certexpiry.Set  // of these certificates, and of those for the database
	// isChild is set in the child processes of -disks.
	isChild bool
}

// atStart takes the result of the first load of a file, and returns the error if it must stop the start.
func (r *reloader) atStart(err error, file string) error {
	if err == nil || !r.isChild {
		return err
	}
	// The first process has loaded the file, so it has gone bad since. That must not keep a restarted disk out of service.
	cli.NewLogger().Error("a restarted process can't load a file, and refuses the clients that depend on it: correct the file, and send SIGHUP",
		"file", file, "err", err)
	return nil
}

// reload reads all files again. Each file is independent: a bad one keeps its previous settings.
func (r *reloader) reload(log *slog.Logger) {
	if len(r.certificates) == 0 && r.identities == nil && !r.isChild {
		log.Info("SIGHUP: nothing to reload, because this server has no certificate and no file of identities")
	}
	for _, l := range r.certificates {
		if err := l.reload(); err != nil {
			log.Error("SIGHUP: "+certificateKept, "file", l.files.cert, "err", err)
		} else {
			log.Info("SIGHUP: reloaded the certificate", "file", l.files.cert)
		}
	}
	if l := r.identities; l != nil {
		if err := l.reload(); err != nil {
			log.Error("SIGHUP: the identities were not reloaded: the previous ones stay in effect", "file", l.file, "err", err)
		} else {
			log.Info("SIGHUP: reloaded the identities", "file", l.file)
		}
	}
}

// watch reloads the files for each signal, until stop is called.
func (r *reloader) watch(signals <-chan os.Signal, log *slog.Logger) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-signals:
				r.reload(log)
			case <-stopped:
				return
			}
		}
	}()
	// stop does not wait for a running reload, because a file on a disk that hangs must not keep the process from exiting.
	return func() { close(stopped) }
}
