package httpapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/topology"
)

const (
	// maxPage bounds the volumes of one page of /vol/status.
	maxPage = 10_000
	// fewCopies is the most copies for which the response is built in memory, so that its length is known.
	fewCopies = 10_000
)

// volumePage selects up to limit volumes from an id on. A limit of 0 selects all volumes.
type volumePage struct {
	from  blob.VolumeID
	limit int
}

func readPage(ctx *fasthttp.RequestCtx) (p volumePage, err error) {
	for _, name := range []string{"from", "limit"} {
		text := param(ctx, name)
		if text == "" {
			continue
		}
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil || name == "limit" && (n == 0 || n > maxPage) {
			return p, fmt.Errorf("%w %s: from is the id of a volume, limit a number from 1 to %d", node.ErrMalformed, name, maxPage)
		}
		if name == "limit" {
			p.limit = int(n)
		} else {
			p.from = blob.VolumeID(n)
		}
	}
	if p.from > 0 && p.limit == 0 {
		p.limit = maxPage
	}
	return p, nil
}

// ids returns the volumes of a page, including columns, and orphan replicas without a record. next is the start of the next
// page, or 0 after the last page.
func (h statusRoutes) ids(p volumePage) (ids []blob.VolumeID, next blob.VolumeID) {
	last := blob.VolumeID(math.MaxUint32)
	for v := range h.Term.Machine.View().VolumesFrom(p.from) {
		if len(ids) == p.limit {
			last, next = ids[len(ids)-1], ids[len(ids)-1]+1
			break
		}
		ids = append(ids, v.ID)
	}
	ids = append(ids, h.Term.Tree.StrayIDs(p.from, last)...)
	ids = append(ids, h.columnIDs(p.from, last)...)
	slices.Sort(ids)
	return slices.Compact(ids), next
}

// serveVolumeStatus answers /vol/status: every copy by data center, rack and server. A large cluster's response is
// streamed, because it may not fit in memory.
func (h statusRoutes) serveVolumeStatus(ctx *fasthttp.RequestCtx) {
	page, err := readPage(ctx)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	seaweed := h.api.cfg.SeaweedAnswers && string(ctx.UserAgent()) != wire.UserAgent
	pretty := httpx.Pretty(ctx)
	if page.limit > 0 || h.Term.Tree.Counts().Copies <= fewCopies || !ctx.Request.Header.IsHTTP11() {
		var text bytes.Buffer
		w := jsonWriter{w: &text, pretty: pretty}
		h.writeVolumes(&w, page, seaweed)
		ctx.Response.SetStatusCode(fasthttp.StatusOK)
		ctx.Response.Header.SetContentType("application/json")
		ctx.Response.SetBodyRaw(text.Bytes())
		return
	}
	ctx.Response.Header.SetContentType("application/json")
	if ctx.IsHead() {
		return
	}
	ctx.SetBodyStreamWriter(func(to *bufio.Writer) {
		w := jsonWriter{w: to, pretty: pretty}
		h.writeVolumes(&w, page, seaweed)
	})
}

// writeVolumes writes a page, or all. It ends early when the reader has gone.
func (h statusRoutes) writeVolumes(w *jsonWriter, page volumePage, seaweed bool) {
	counts := h.Term.Tree.Counts()
	var ids []blob.VolumeID
	var next blob.VolumeID
	walk := h.Term.Tree.Walk
	if page.limit > 0 {
		ids, next = h.ids(page)
		walk = h.Term.Among(ids)
	}
	w.open("")
	w.value("Version", h.api.cfg.Version)
	w.open("Volumes")
	w.value("Max", counts.Max)
	w.value("Free", counts.Free)
	w.open("DataCenters")
	center, rack := "", ""
	walk(func(s topology.ServerStatus) {
		if w.err != nil {
			return
		}
		if rack != "" && (rack != s.Rack || center != s.DataCenter) {
			w.close()
			rack = ""
		}
		if center != s.DataCenter {
			if center != "" {
				w.close()
			}
			center = s.DataCenter
			w.open(center)
		}
		if rack == "" {
			rack = s.Rack
			w.open(rack)
		}
		copies := make([]any, 0, len(s.Volumes))
		for _, info := range s.Volumes {
			report := h.reportCopy(s.Name, info)
			if seaweed {
				ttl, _ := blob.ParseTTL(info.TTL) // the topology accepts only valid ttls
				copies = append(copies, seaweedCopy{report, ttl})
				continue
			}
			copies = append(copies, report)
		}
		w.value(s.URL, copies)
	})
	if center != "" {
		w.close()
		w.close()
	}
	w.close()
	if away := h.reportsAway(ids, page.limit == 0); len(away) > 0 {
		w.value("Away", away)
	}
	if next != 0 {
		w.value("Next", next)
	}
	w.close()
	w.close()
}

// reportsAway reports the volumes that have no copy on any running server. It looks at ids, or at all volumes.
func (h statusRoutes) reportsAway(ids []blob.VolumeID, all bool) (away []CopyReport) {
	if all {
		ids = h.columnIDs(1, math.MaxUint32)
		for _, one := range h.Term.Tree.Troubled() {
			ids = append(ids, one.ID)
		}
	}
	for _, id := range ids {
		if v, ok := h.Term.Machine.Volume(id); ok && h.Term.Tree.TroubleOf(id) == topology.Away {
			away = append(away, h.reportAway(v))
		} else if !ok {
			away = h.appendMissingColumn(away, id)
		}
	}
	return away
}

// jsonWriter writes nested objects piece by piece, in the form of httpx.JSON. After an error it does nothing.
type jsonWriter struct {
	w      io.Writer
	pretty bool
	depth  int
	more   bool // the open object already has a member
	err    error
}

func (w *jsonWriter) write(parts ...string) {
	for _, part := range parts {
		if w.err == nil {
			_, w.err = io.WriteString(w.w, part)
		}
	}
}

func (w *jsonWriter) indent() string { return "                    "[:2*w.depth] }

// name begins a member of the object that is open.
func (w *jsonWriter) name(name string) {
	if w.depth == 0 {
		return
	}
	if w.more {
		w.write(",")
	}
	if w.pretty {
		w.write("\n", w.indent())
	}
	w.write(string(httpx.AppendString(nil, name)), ":")
	if w.pretty {
		w.write(" ")
	}
}

// open begins an object.
func (w *jsonWriter) open(name string) {
	w.name(name)
	w.write("{")
	w.depth, w.more = w.depth+1, false
}

func (w *jsonWriter) close() {
	w.depth--
	if w.pretty && w.more {
		w.write("\n", w.indent())
	}
	w.write("}")
	w.more = true
}

// value writes a member with encoding/json.
func (w *jsonWriter) value(name string, v any) {
	w.name(name)
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if w.pretty {
		encoder.SetIndent(w.indent(), "  ")
	}
	w.err = errors.Join(w.err, encoder.Encode(v))
	w.write(string(bytes.TrimRight(text.Bytes(), "\n")))
	w.more = true
}
