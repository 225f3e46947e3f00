# Rules for Prometheus. They expect one cluster, scraped by a job named "weed".
groups:
  - name: weed
    rules:
      - alert: WeedNotScraped
        expr: up{job="weed"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not respond to Prometheus. Check that it runs."
      - alert: WeedProcessDown
        expr: weed_process_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} process at port {{ $labels.port }} of {{ $labels.instance }} does not respond. Check the disk {{ $labels.disk }} with disk.list."
      - alert: WeedCertificateExpires
        expr: weed_certificate_expiry_timestamp_seconds - time() < clamp_max(weed_certificate_lifetime_seconds / 4, 14 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} of {{ $labels.instance }} expires soon. Put a renewed certificate into that file."
      - alert: WeedCertificateExpired
        expr: weed_certificate_expiry_timestamp_seconds < time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The certificate {{ $labels.file }} of {{ $labels.instance }} has expired, so connections fail. Put a renewed certificate into that file."
      - alert: WeedNoLeader
        expr: absent(weed_master_leading == 1) # also when no master answers
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The masters have no leader, so nothing new can be stored. Start a majority of the masters."
      - alert: WeedOpenToTheNetwork
        expr: max(weed_master_exposed) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The S3 keys do not protect the store, because its other ports are open. Start it with -closed, or confirm that with -open."
      - alert: WeedMasterMissing
        expr: max by (master) (weed_master_member_missing_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The master {{ $labels.master }} is missing or stuck. cluster.status in the shell says why, and what to do."
      - alert: WeedVolumeServerDown
        expr: max(weed_master_down_servers) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Volume servers are down. server.list names them."
      - alert: WeedVolumesUnreadable
        expr: sum(weed_master_troubled_volumes{trouble=~"away|unsynced"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some volumes cannot be read. volume.list shows what to do."
      - alert: WeedCopiesMissing
        expr: sum(weed_master_troubled_volumes{trouble="incomplete"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Missing copies were not re-created. The console says why."
      - alert: WeedOrphanHasWrites
        expr: max(weed_master_orphans_with_records) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Some volumes lack acknowledged writes that only an orphan replica has. Keep its disk, and run volume.reclaim to bring the writes back."
      - alert: WeedShardsMissing
        expr: max(weed_master_missing_shards) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Missing shards were not rebuilt. erasure.status says why."
      - alert: WeedCodedVolumesUnreadable
        expr: max(weed_master_unreadable_coded_volumes) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Some volumes have too few shards, so some blobs cannot be read. Start the servers that erasure.status names."
      - alert: WeedNoFreeSlots
        expr: weed_master_free_slots == 0 and weed_master_slots > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No new volume can be created. Add a volume server, or raise its -max."
      - alert: WeedDiskBroken
        expr: weed_volume_disk_state{state=~"read-only|failed|missing"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} is in the state {{ $labels.state }}. disk.list says why."
      - alert: WeedDirectoryBroken # the masters know more broken disks than the volume servers report
        expr: max(weed_master_broken_disks) > (count(weed_volume_disk_state{state=~"read-only|failed|missing"} == 1) or vector(0))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The directory of a filer or a master, or a disk without a volume server, is read-only, has failed or is missing. disk.list names it."
      - alert: WeedDiskFills
        expr: weed_volume_spare_bytes == 0 or predict_linear(weed_volume_spare_bytes[1d], 3 * 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} is full, or will be in three days."
      - alert: WeedDamage
        expr: weed_volume_damaged_ranges > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} {{ $labels.disk }} has damaged blobs that no other copy has repaired. volume.fsck lists them."
      - alert: WeedDiskHasBadSectors
        expr: weed_volume_disk_bad_sectors_total >= 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} has had {{ $value }} bad sectors. Drain it, and replace it."
      - alert: WeedScrubIsLate
        expr: weed_volume_scrub_late > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} {{ $labels.disk }} can't verify its data within -volume.scrubDays. disk.list shows the oldest data."
      - alert: WeedStoreDamaged
        expr: weed_filer_store_damaged > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "filer.db of {{ $labels.instance }} is damaged and refuses changes. Restore it, or run weed filer.check."
      - alert: WeedMetadataAtRisk
        expr: max by (kind) (weed_master_store_warning) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The masters warn about a metadata store: {{ $labels.kind }}. store.list shows what to do."
      - alert: WeedBackupIsOld
        expr: time() - max(weed_master_backup_timestamp_seconds) > 2 * max(weed_master_backup_interval_seconds > 0) + 600 # silent without backups
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The last good backup is older than two intervals. The console shows why the last run has failed."
      - alert: WeedMetadataNoLeader
        expr: max(weed_metadata_leader) == 0 # silent where no group keeps the metadata
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The metadata group has no leader, so filers and gateways return 503. Start a majority of its members."
      - alert: WeedMetadataMemberMissing
        expr: min by (member) (weed_metadata_member_votes) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} does not respond to the metadata group, has not caught up, or has a bad disk. Start it, or read its log."
      - alert: WeedMetadataUnhealthy
        expr: weed_metadata_healthy == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The metadata on {{ $labels.instance }} {{ $labels.disk }} is damaged, or its disk refuses changes. Check the disk, and start all other members."
      - alert: WeedMetadataRepaired
        expr: increase(weed_metadata_repairs_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} {{ $labels.disk }} has replaced its damaged copy of the metadata. Check its disk."
      - alert: WeedMirrorIsBehind
        expr: max by (site, bucket) (weed_site_lag_seconds) > 900 or max by (site, bucket) (weed_site_trouble) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The link of the bucket {{ $labels.bucket }} with {{ $labels.site }} is behind, or needs an administrator. site.status shows why."
      - alert: WeedSetAsideFills
        expr: max(weed_site_aside_bytes > 0.8 * weed_site_aside_limit_bytes)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "What the mirrors have set aside nears its limit, at which their links wait. Look for an attack with site.aside, and then add disks or delete some."
      - alert: WeedEventTargetFails
        expr: max by (target) (weed_s3_events_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The target {{ $labels.target }} does not accept its events. s3.target.list shows why."
      - alert: WeedEventQueueFills
        expr: max by (target) (weed_s3_events_waiting / weed_s3_events_limit) > 0.8
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The queue of {{ $labels.target }} is almost full, so events will be dropped or writes refused. Repair the target, or raise its -limit."
      - alert: WeedEventsDropped
        expr: max by (target) (increase(weed_s3_events_dropped_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Events for {{ $labels.target }} were dropped. Its receiver has missed changes, and should list its buckets again."
      - alert: WeedPaused
        expr: max(weed_s3_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Events and lifecycle rules are paused. s3.target.list shows why, and s3.resume resumes them."
      - alert: WeedServerErrors
        expr: rate(weed_volume_requests_total{class="5xx"}[5m]) > 0 or rate(weed_filer_requests_total{class="5xx"}[5m]) > 0 or rate(weed_s3_requests_total{class="5xx"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps responding with errors. Read its log."
