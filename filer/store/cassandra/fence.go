package cassandra

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// A transaction can't depend on a row of another partition. So the fence is a change of the schema: it renames the keys of the two tables that decide.
// Every statement of a filer names one of them, and fails from then on, in older releases too. The new names end in the token of the migration.

// fenceSetting holds the fence. Settings that begin with a dot belong to the store itself.
const fenceSetting = ".fence"

// keyNames are the names of partition keys, by table.
type keyNames map[string]string

var keys = keyNames{"parts": "part", "settings": "name"}

var _ fence.Store = (*Store)(nil)

// key returns the name under which this process addresses the key of a table.
func (s *Store) key(table string) string {
	if renamed := s.renamed.Load(); renamed != nil {
		return (*renamed)[table]
	}
	return keys[table]
}

// readKeys returns the names that the keys have now.
func (s *Store) readKeys(ctx context.Context) (keyNames, error) {
	iter := s.session.Query("SELECT table_name, column_name, kind FROM system_schema.columns WHERE keyspace_name = ?", s.cfg.Keyspace).IterContext(ctx)
	now := keyNames{}
	for table, column, kind := "", "", ""; iter.Scan(&table, &column, &kind); {
		if kind == "partition_key" && keys[table] != "" {
			now[table] = column
		}
	}
	return now, unavailable(iter.Close())
}

// followKeys lets a migration get past the fence that the store has now.
func (s *Store) followKeys(ctx context.Context) (keyNames, error) {
	now, err := s.readKeys(ctx)
	if err == nil {
		s.renamed.Store(&now)
	}
	return now, err
}

// explain replaces the error of a statement if the fence has caused it.
func (s *Store) explain(ctx context.Context, err error) error {
	var refused gocql.RequestError
	if !errors.As(err, &refused) || refused.Code() != gocql.ErrCodeInvalid {
		return err
	}
	f, _ := s.Fence(ctx) // err is the better error if this fails
	return cmp.Or(f.Err(), err)
}

// Fence implements fence.Store. The fence holds exactly while the key of parts is renamed. The setting only describes it.
func (s *Store) Fence(ctx context.Context) (fence.Fence, error) {
	f, _, err := s.readFence(ctx)
	return f, err
}

func (s *Store) readFence(ctx context.Context) (fence.Fence, store.Version, error) {
	now, err := s.readKeys(ctx)
	if err != nil {
		return fence.Fence{}, 0, err
	}
	var text []byte
	var version int64
	err = s.session.Query("SELECT version, value FROM "+s.table("settings")+" WHERE "+now["settings"]+" = ?", fenceSetting).
		Consistency(s.serial).ScanContext(ctx, &version, &text)
	if err != nil && !errors.Is(err, gocql.ErrNotFound) {
		return fence.Fence{}, 0, unavailable(err)
	}
	if now["parts"] == keys["parts"] {
		text = nil
	}
	f, err := fence.Parse(text)
	return f, store.Version(version), err
}

// SetFence implements fence.Store.
func (s *Store) SetFence(ctx context.Context, was, next fence.Fence) error {
	if err := s.awaitAllNodes(ctx); err != nil {
		return err
	}
	now, version, err := s.readFence(ctx)
	if err != nil {
		return err
	}
	if now != was && now != next {
		return fence.ErrChanged
	}
	names, err := s.followKeys(ctx)
	if err == nil && next.Phase != fence.None {
		_, err = s.SetSetting(ctx, fenceSetting, version, next.Encode())
	}
	if err == nil {
		err = s.renameKeys(ctx, names, next.Token)
	}
	if err != nil || next.Phase != fence.Paused {
		return err
	}
	// A node may have accepted a statement just before the change. Its filer waits for the response only so long.
	select {
	case <-time.After(s.cfg.Timeout / 4):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Store) renameKeys(ctx context.Context, now keyNames, token string) error {
	next, order := keyNames{}, []string{"parts", "settings"}
	if token == "" { // parts is renamed first and restored last, so that no crash leaves a part of a fence that Fence does not report
		slices.Reverse(order)
	}
	for _, table := range order {
		if next[table] = keys[table]; token != "" {
			next[table] += "_fenced_" + token
		}
		if next[table] != now[table] {
			if err := s.exec(ctx, "ALTER TABLE "+s.table(table)+" RENAME "+now[table]+" TO "+next[table]); err != nil {
				return err
			}
		}
	}
	s.renamed.Store(&next)
	return s.awaitAllNodes(ctx)
}

// awaitAllNodes waits until every node has the same schema. The driver's own check skips nodes that are down, but such a node may only be cut off, and
// go on serving filers.
func (s *Store) awaitAllNodes(ctx context.Context) error {
	var odd string
	for end := time.Now().Add(s.cfg.Timeout); time.Now().Before(end); {
		var own, theirs gocql.UUID
		if err := s.session.Query("SELECT schema_version FROM system.local WHERE key = 'local'").ScanContext(ctx, &own); err != nil {
			return unavailable(err)
		}
		// No node lists itself among its peers, so all nodes are asked.
		odd = ""
		for _, host := range s.session.GetHosts() {
			if !host.IsUp() {
				odd = host.ConnectAddress().String()
				continue
			}
			iter := s.session.Query("SELECT peer, schema_version FROM system.peers_v2").SetHostID(host.HostID()).IterContext(ctx)
			for peer := ""; iter.Scan(&peer, &theirs); {
				if theirs != own {
					odd = peer
				}
			}
			if err := iter.Close(); err != nil {
				return unavailable(err)
			}
		}
		if odd == "" {
			return nil
		}
		if err := pause(ctx, 5); err != nil {
			return err
		}
	}
	return fmt.Errorf("the Cassandra node %s is down or has another schema, so it can't be fenced: start it, or remove it with nodetool removenode", odd)
}

// Ledger implements fence.Store. It settles the changes that hold fids, so behind a fence no fid changes its state afterwards.
func (s *Store) Ledger(ctx context.Context) (l fence.Ledger, err error) {
	l.Settings = map[string][]byte{}
	iter := s.session.Query("SELECT " + s.key("settings") + ", value FROM " + s.table("settings")).IterContext(ctx)
	var value []byte
	for name := ""; iter.Scan(&name, &value); value = nil {
		if !strings.HasPrefix(name, ".") {
			l.Settings[name] = value
		}
	}
	if err := iter.Close(); err != nil {
		return l, unavailable(err)
	}
	claims, err := s.Claims(ctx)
	if err != nil {
		return l, err
	}
	for _, c := range claims {
		all, err := s.settled(ctx, c.ID, func(int) bool { return true }, s.cfg.Patience)
		if err != nil {
			return l, err
		}
		r := fence.Reservation{Claim: c}
		for i := range c.Count {
			if all[i].used {
				r.Used = append(r.Used, i)
			}
		}
		l.Reservations = append(l.Reservations, r)
	}
	return l, nil
}

// SetLedger implements fence.Store.
func (s *Store) SetLedger(ctx context.Context, l fence.Ledger) error {
	old, err := s.Ledger(ctx)
	if err != nil {
		return err
	}
	for name := range old.Settings {
		if _, err := s.single(ctx, "DELETE FROM "+s.table("settings")+" WHERE "+s.key("settings")+" = ? IF EXISTS", name); err != nil {
			return err
		}
	}
	for _, r := range old.Reservations {
		if err := s.ReleaseClaim(ctx, r.ID, 0); err != nil {
			return err
		}
	}
	for name, value := range l.Settings {
		if _, err := s.SetSetting(ctx, name, 0, value); err != nil {
			return err
		}
	}
	for _, r := range l.Reservations {
		if err := s.addReservation(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) addReservation(ctx context.Context, r fence.Reservation) error {
	part := claimPart(r.ID)
	// An interrupted release may have left the partition.
	if _, err := s.single(ctx, "UPDATE PARTS SET state = null WHERE part = ? IF state = ?", []byte(part), stateDrops); err != nil {
		return err
	}
	if err := s.AddClaim(ctx, r.Claim); err != nil {
		return err
	}
	use := newCAS(part).when("state = ?", stateAlive)
	for _, i := range r.Used {
		use.row("UPDATE PARTS SET ltoken = ?, done = ? WHERE", []any{use.op, committed}, kindIndex, indexName(i))
	}
	done, err := s.apply(ctx, use)
	if err == nil && !done {
		err = fmt.Errorf("reservation %s: %w", r.ID, store.ErrClaimLost)
	}
	return err
}
