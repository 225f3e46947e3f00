#!/bin/sh
# Runs after an installation and after an upgrade. dpkg calls it with "configure" and the version that was there before,
# rpm with the number of versions that are there now.
set -e

case "$1" in
configure) before=$2 ;;
1) before= ;;
[0-9]*) before=some ;;
*) exit 0 ;;
esac

getent group weed >/dev/null || groupadd --system weed
getent passwd weed >/dev/null || useradd --system --gid weed --home-dir /var/lib/weed --no-create-home --shell /usr/sbin/nologin weed
install -d -m 0750 -o weed -g weed /var/lib/weed

# A container that is being built has no systemd, and starts weed itself.
if [ ! -d /run/systemd/system ]; then
	echo "No systemd runs here. To start a store: cd / && runuser -u weed -- weed server -dir=/var/lib/weed -filer -s3"
	exit 0
fi
systemctl daemon-reload
# A server that does not start must not leave the package half installed.
failed() { echo "A server has not started: journalctl -e -u '$1' says why." >&2; }
if [ -f /var/lib/weed-units ]; then
	while read -r verb unit; do systemctl "$verb" "$unit" || failed "$unit"; done </var/lib/weed-units
	rm /var/lib/weed-units
	exit 0
fi
if [ -n "$before" ]; then
	systemctl try-restart 'weed@*.service' || failed 'weed@*'
	[ -n "$(systemctl list-units --no-legend 'weed@*.service')" ] || echo "No store runs. To start one: systemctl enable --now weed@server"
	exit 0
fi
systemctl enable --now weed@server.service || { failed weed@server && exit 0; }
cat <<'TEXT'
A store runs: console http://127.0.0.1:9333, files http://127.0.0.1:8888, S3 http://127.0.0.1:8333.
The key for S3 clients: sudo cat /var/lib/weed/s3.first-key. Flags of the store: /etc/weed/server.conf.
sudo weed status says whether all is well, and weed help lists the commands.
The manual: /usr/share/doc/weed/README.md.
TEXT
