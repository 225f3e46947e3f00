package volume

import (
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"weed/internal/disk"
	"weed/internal/wire"
	"weed/volume/internal/blobapi"
)

// metrics are the figures of /metrics. All but the counters are worked out when somebody asks.
type metrics struct {
	blobapi.Counters
	server *Server
}

var (
	requestsDesc = prometheus.NewDesc("weed_volume_requests_total",
		"Requests served, by operation and class of status.", []string{"operation", "class"}, nil)
	putBytesDesc = prometheus.NewDesc("weed_volume_put_bytes_total",
		"Bytes of content received, before compression.", nil, nil)
	volumesDesc = prometheus.NewDesc("weed_volume_volumes",
		"Volumes on this server, by whether they accept puts.", []string{"state"}, nil)
	needlesDesc = prometheus.NewDesc("weed_volume_needles",
		"Needles that can be read.", nil, nil)
	logBytesDesc = prometheus.NewDesc("weed_volume_log_bytes",
		"Length of all logs, garbage included.", nil, nil)
	deletedBytesDesc = prometheus.NewDesc("weed_volume_deleted_bytes",
		"Bytes in the logs of needles that were deleted or replaced.", nil, nil)
	collectionBytesDesc = prometheus.NewDesc("weed_volume_collection_bytes",
		"Length of the logs of a collection.", []string{"collection"}, nil)
	collectionNeedlesDesc = prometheus.NewDesc("weed_volume_collection_needles",
		"Needles of a collection that can be read.", []string{"collection"}, nil)
	spareBytesDesc = prometheus.NewDesc("weed_volume_spare_bytes",
		"Free space for blobs in a directory.", []string{"dir"}, nil)
	diskStateDesc = prometheus.NewDesc("weed_volume_disk_state",
		"1 for the state that a directory is in, 0 for the others.", []string{"dir", "state"}, nil)
	diskSizeDesc = prometheus.NewDesc("weed_volume_disk_size_bytes",
		"Size of the file system of a directory.", []string{"dir"}, nil)
	diskFreeDesc = prometheus.NewDesc("weed_volume_disk_free_bytes",
		"Free space on the file system of a directory.", []string{"dir"}, nil)
	badSectorsDesc = prometheus.NewDesc("weed_volume_disk_bad_sectors_total",
		"Sectors of volumes and shards that a disk has failed to read, also before the last start.", []string{"dir"}, nil)
	indexBytesDesc = prometheus.NewDesc("weed_volume_index_bytes",
		"Memory that the indexes use.", nil, nil)
)

func newMetrics(s *Server) *metrics {
	m := &metrics{server: s}
	s.cfg.Registry.MustRegister(m)
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		requestsDesc, putBytesDesc, volumesDesc, needlesDesc, logBytesDesc, deletedBytesDesc, indexBytesDesc,
		collectionBytesDesc, collectionNeedlesDesc, spareBytesDesc, diskStateDesc, diskSizeDesc, diskFreeDesc, badSectorsDesc,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for name, c := range map[string]*blobapi.RequestCounter{"get": &m.Get, "put": &m.Put, "delete": &m.Delete} {
		for class := range c.ByClass {
			if n := c.ByClass[class].Load(); n > 0 || class == 5 { // rate() misses the first errors of a series that begins with them
				ch <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(n),
					name, strconv.Itoa(class)+"xx")
			}
		}
	}
	ch <- prometheus.MustNewConstMetric(putBytesDesc, prometheus.CounterValue, float64(m.PutBytes.Load()))
	select {
	case <-m.server.ready:
	default:
		return // the store is not open yet
	}
	var writable, readOnly, needles, logBytes, deletedBytes, indexBytes float64
	bytesOf, needlesOf := map[string]float64{}, map[string]float64{}
	for _, v := range m.server.node.Store.Volumes() {
		name := strings.ToValidUTF8(v.Collection, "?")
		bytesOf[name] += float64(v.SizeBytes)
		needlesOf[name] += float64(v.Live)
		if v.ReadOnly != 0 {
			readOnly++
		} else {
			writable++
		}
		needles += float64(v.Live)
		logBytes += float64(v.SizeBytes)
		deletedBytes += float64(v.DeletedBytes)
		indexBytes += float64(v.IndexBytes)
	}
	for name := range bytesOf {
		ch <- prometheus.MustNewConstMetric(collectionBytesDesc, prometheus.GaugeValue, bytesOf[name], name)
		ch <- prometheus.MustNewConstMetric(collectionNeedlesDesc, prometheus.GaugeValue, needlesOf[name], name)
	}
	collectDisks(ch, m.server.node.Disks())
	ch <- prometheus.MustNewConstMetric(volumesDesc, prometheus.GaugeValue, writable, "writable")
	ch <- prometheus.MustNewConstMetric(volumesDesc, prometheus.GaugeValue, readOnly, "readonly")
	ch <- prometheus.MustNewConstMetric(needlesDesc, prometheus.GaugeValue, needles)
	ch <- prometheus.MustNewConstMetric(logBytesDesc, prometheus.GaugeValue, logBytes)
	ch <- prometheus.MustNewConstMetric(deletedBytesDesc, prometheus.GaugeValue, deletedBytes)
	ch <- prometheus.MustNewConstMetric(indexBytesDesc, prometheus.GaugeValue, indexBytes)
}

// collectDisks leaves out the disks that were drained or given up. Only a disk that takes blobs has spare bytes, so that a failed disk does
// not also count as full.
func collectDisks(ch chan<- prometheus.Metric, disks []wire.Disk) {
	seen := map[string]bool{}
	for _, d := range slices.Backward(disks) { // a disk that was removed comes last, and may share its path with a disk that works
		dir := strings.ToValidUTF8(d.Dir, "?")
		if d.State == "" || seen[dir] {
			continue
		}
		seen[dir] = true
		for _, state := range disk.States {
			is := 0.0
			if d.State == string(state) {
				is = 1
			}
			ch <- prometheus.MustNewConstMetric(diskStateDesc, prometheus.GaugeValue, is, dir, string(state))
		}
		ch <- prometheus.MustNewConstMetric(badSectorsDesc, prometheus.CounterValue, float64(d.BadSectors), dir)
		if d.TotalBytes > 0 {
			ch <- prometheus.MustNewConstMetric(diskSizeDesc, prometheus.GaugeValue, float64(d.TotalBytes), dir)
			ch <- prometheus.MustNewConstMetric(diskFreeDesc, prometheus.GaugeValue, float64(d.FreeBytes), dir)
		}
		if !d.IsBroken() && d.Use == "" {
			ch <- prometheus.MustNewConstMetric(spareBytesDesc, prometheus.GaugeValue, float64(d.SpareBytes), dir)
		}
	}
}
