#!/bin/sh
# Runs before the package is removed or upgraded. Servers go on during an upgrade: postinstall.sh restarts them.
set -e
case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac
[ -d /run/systemd/system ] || exit 0
# postinstall.sh repeats these commands if the package is installed again.
for role in server master volume filer s3; do
	if systemctl is-enabled --quiet "weed@$role.service"; then echo "enable weed@$role.service"; fi
	case $(systemctl is-active "weed@$role.service") in active | activating) echo "start weed@$role.service" ;; esac
done >/var/lib/weed-units
systemctl stop 'weed@*.service'
systemctl disable weed@.service
