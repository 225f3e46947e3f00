#!/bin/sh
# Runs after the package was removed. What users have stored stays, whatever is purged.
set -e
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
if [ "$1" = purge ]; then rm -f /var/lib/weed-units; fi
if [ "$1" = purge ] && [ -d /var/lib/weed ]; then
	echo "The files in /var/lib/weed stay: delete them yourself if nobody needs them."
fi
