package console

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"weed/internal/ops/gateway"
	"weed/internal/text/amount"
	"weed/s3/xmlbody"
)

func showVersioning(p *place, box *panel) error {
	state, err := p.s3.Versioning(p.asking, p.bucket)
	box.Help = "A bucket with versioning keeps what is overwritten or deleted. Old versions use space until you or a lifecycle rule remove them."
	box.State, box.Button, box.Fields = cell{Text: "off", Badge: true}, "Enable versioning", []field{{Name: "state", Value: gateway.Enabled}}
	switch state {
	case gateway.Suspended:
		box.State.Text, box.State.Class = "suspended", warning
	case gateway.Enabled:
		box.State.Text, box.State.Class, box.Button, box.Fields[0].Value = "enabled", good, "Suspend versioning", gateway.Suspended
		if l, _ := p.s3.Locking(p.asking, p.bucket); l.State == gateway.Enabled { // if the lock is unknown, the gateway judges the form
			box.Help, box.Button = box.Help+" Object lock keeps versioning enabled.", ""
		}
	}
	return err
}

func saveVersioning(p *place) (string, error) {
	state := p.param("state")
	return "Versioning is " + strings.ToLower(state) + ".", p.s3.SetVersioning(p.asking, p.bucket, state)
}

var inYears = options[bool]{{"Days", false}, {"Years", true}}

func showLocking(p *place, box *panel) error {
	l, err := p.s3.Locking(p.asking, p.bucket)
	box.Help = "Object lock protects versions from deletion. The default retention applies to versions that are written later."
	box.State = cell{Text: "enabled", Class: good, Badge: true}
	if l.State != gateway.Enabled {
		box.State, box.Button = cell{Text: "off", Badge: true}, "Enable object lock"
	}
	box.Fields = []field{modeField("Default retention", l.Default.Mode),
		{Name: "period", Label: "Period", Value: blankIfZero(int64(l.Default.Days + l.Default.Years))}, inYears.field("unit", "Unit", min(l.Default.Years, 1))}
	return err
}

func blankIfZero(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}

// typedDefault returns the default retention of the form, and a sentence about it. It checks all that the gateway checks, because
// versioning is enabled before the gateway sees the retention.
func (p *place) typedDefault() (d xmlbody.DefaultRetention, text string, err error) {
	if d.Mode, err = retentionModes.chosen(p.visit, "mode"); err != nil {
		return d, "", err
	} else if d.Mode == "" {
		return d, "New versions get no retention by default.", nil
	}
	years, err := inYears.chosen(p.visit, "unit")
	if err != nil {
		return d, "", err
	}
	period, unit, most := &d.Days, "day", 36500
	if years {
		period, unit, most = &d.Years, "year", 100
	}
	if *period, err = strconv.Atoi(strings.TrimSpace(p.param("period"))); err != nil || *period < 1 || *period > most {
		return d, "", badInput("Enter the period as a whole number, from 1 day to 100 years.")
	}
	text = "Each new version is retained for " + amount.Of(*period, unit) + " in " + strings.ToLower(d.Mode) + " mode."
	if d.Mode == compliance {
		text += " Not even an administrator can delete it earlier."
	}
	return d, text, nil
}

func saveLocking(p *place) (string, error) {
	retention, effect, err := p.typedDefault()
	if err != nil {
		return "", err
	}
	l, err := p.s3.Locking(p.asking, p.bucket)
	if err != nil {
		return "", err
	}
	isNew := l.State != gateway.Enabled
	if (isNew || retention.Mode == compliance) && !p.isConfirmed() {
		box := panel{Title: "Set this default retention?", Button: "Set retention", Help: effect}
		if isNew {
			box = panel{Title: "Enable object lock?", Button: "Enable object lock", Help: "This enables versioning, too. Neither can ever be turned off. " + effect}
		}
		p.ask(box, p.Here, "mode", "period", "unit")
		return "", nil
	}
	if isNew {
		if err := p.s3.SetVersioning(p.asking, p.bucket, gateway.Enabled); err != nil {
			return "", err
		}
	}
	return "Object lock is enabled. " + effect, p.s3.Put(p.asking, p.sub("object-lock"), retention.AppendXML(nil))
}

// explainNotEmpty adds advice to the refusal to delete a bucket that looks empty.
func (p *place) explainNotEmpty(refused error) error {
	if current, err := p.s3.List(p.asking, p.bucket, "", "", ""); err != nil || len(current.Objects) > 0 {
		return refused
	}
	if old, err := p.s3.Versions(p.asking, p.bucket, gateway.VersionQuery{Limit: 1}); err != nil || len(old.Versions) == 0 {
		return refused
	}
	return &refusal{http.StatusConflict, "The bucket still holds old versions or delete markers. Delete them under Objects with “Show deleted”. " +
		"Or add a lifecycle rule that removes old versions and delete markers, and wait for it. A locked version stays until its lock ends."}
}

// featuresCell names the settings that change what writes and deletions do. It leaves out what the key may not read. A gateway
// answers from its cache of settings.
func featuresCell(ctx context.Context, s3 *gateway.Client, bucket, mirror string) cell {
	var names []string
	switch state, _ := s3.Versioning(ctx, bucket); state {
	case gateway.Suspended:
		names = append(names, "versioning suspended")
	case gateway.Enabled:
		names = append(names, "versioning")
		if l, _ := s3.Locking(ctx, bucket); l.State == gateway.Enabled {
			names = append(names, "lock")
		}
	}
	if q, _ := s3.Quota(ctx, bucket); q.Bytes > 0 || q.Objects > 0 {
		names = append(names, "quota")
	}
	if site, _, _ := s3.Website(ctx, bucket); site != nil {
		names = append(names, "website")
	}
	if mirror != "" {
		names = append(names, mirror)
	}
	return cell{Text: strings.Join(names, ", ")}
}
