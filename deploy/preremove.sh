#!/bin/sh
# Runs before the package is removed or upgraded. Servers go on during an upgrade: postinstall.sh restarts them.
set -e
case "$1" in
remove | 0) ;;
*) exit 0 ;;
esac
[ -d /run/systemd/system ] || exit 0
systemctl stop 'weed@*.service'
systemctl disable weed@.service
