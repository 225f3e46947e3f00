package backup

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// fragmentTime bounds the read of a fragment, which may wait for its turn on a busy disk.
const fragmentTime = 30 * time.Second

// setSource reaches the sets of a cluster. keys and fragment may be called concurrently.
type setSource interface {
	// locate returns the set of a column, or nil for an ordinary volume. Errors: client.ErrNotFound.
	locate(ctx context.Context, id uint32) (*wire.SetLocation, error)
	// keys returns a page of a column's keys.
	keys(ctx context.Context, set *wire.SetLocation, position int, after uint64) (wire.ColumnKeys, error)
	// fragment reads into the capacity of f.Data. A column that has become ordinary needs f.Cookie, and gives no pairs.
	// stripe.ErrGone and erasure.ErrDamaged concern only the key.
	fragment(ctx context.Context, set *wire.SetLocation, position int, key blob.Key, f *stripe.Fragment) error
	// forgive has the servers asked again that did not respond.
	forgive()
}

// clusterSets is the setSource of a running cluster.
type clusterSets struct {
	client *client.Client
	silent sync.Map // addresses. A server that hangs would otherwise cost a timeout for each of its columns
}

func (c *clusterSets) forgive() { c.silent.Clear() }

func (c *clusterSets) locate(ctx context.Context, id uint32) (*wire.SetLocation, error) {
	return c.client.Columns().Relocate(ctx, blob.VolumeID(id))
}

// ask makes a request to the holder of a column.
func (c *clusterSets) ask(ctx context.Context, server string, within time.Duration, request func(context.Context) error) error {
	if _, silent := c.silent.Load(server); silent || server == "" {
		return errors.New("its server does not respond")
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	began, err := time.Now(), request(ctx)
	if err != nil && time.Since(began) > time.Second {
		c.silent.Store(server, nil)
	}
	return err
}

func columnQuery(set *wire.SetLocation, position int) string {
	return fmt.Sprintf("?volumeId=%d&set=%d&epoch=%d", set.First+uint32(position), set.Set, set.Columns[position].Epoch)
}

func (c *clusterSets) keys(ctx context.Context, set *wire.SetLocation, position int, after uint64) (page wire.ColumnKeys, err error) {
	server := set.Columns[position].URL
	err = c.ask(ctx, server, askTime, func(ctx context.Context) error {
		return c.client.GetJSON(ctx, server, fmt.Sprint(wire.PathColumnKeys, columnQuery(set, position), "&after=", after), &page)
	})
	return page, err
}

func (c *clusterSets) fragment(ctx context.Context, set *wire.SetLocation, position int, key blob.Key, f *stripe.Fragment) (err error) {
	if set.Columns[position].Ordinary {
		fid := blob.FileID{Volume: blob.VolumeID(set.First + uint32(position)), Key: key, Cookie: f.Cookie}
		if f.Data, err = c.client.GetBytes(ctx, fid.String(), f.Data); errors.Is(err, client.ErrNotFound) {
			return stripe.ErrGone
		}
		return err
	}
	var header []byte
	var status int
	request := client.Request{Method: http.MethodGet, Host: set.Columns[position].URL, Idempotent: true,
		Path: fmt.Sprintf("%s%s&key=%d&runs=1&%s=%s", wire.PathColumnFragment, columnQuery(set, position), uint64(key), wire.ClassParam, iosched.Repair)}
	request.AnswerField = func(name, value []byte) {
		if string(name) == wire.HeaderFragment {
			header, _ = base64.StdEncoding.AppendDecode(nil, value) // the caller checks the pairs
		}
	}
	err = c.ask(ctx, request.Host, fragmentTime, func(ctx context.Context) (err error) {
		status, f.Data, err = c.client.Forward(ctx, &request, f.Data[:0])
		return err
	})
	switch {
	case err != nil:
		return err
	case status == http.StatusGone:
		return stripe.ErrGone
	case status == http.StatusUnprocessableEntity:
		return erasure.ErrDamaged
	case status != http.StatusOK || len(header) < 4:
		return fmt.Errorf("%s responds %d: %.200q", request.Host, status, f.Data)
	}
	f.Cookie, f.Pairs = blob.Cookie(binary.BigEndian.Uint32(header)), header[4:]
	return nil
}
