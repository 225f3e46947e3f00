#!/usr/bin/env bash
# Copies the manual, and what it links to, into a directory. A test of internal/arch follows the links of the copy.
# Usage: deploy/manual.sh DIRECTORY
set -euo pipefail
out=$(realpath -m "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
shopt -s globstar

for file in {README,CHANGELOG,SECURITY,ARCHITECTURE,CONTRIBUTING}.md LICENSE docs/**/*.{md,png,svg} {storage,shell,filer}/**/*.md internal/**/FORMAT.md \
	deploy/{compose*.yaml,consul/*,monitoring/*,vm/README.md,vm/test.sh} internal/security/secret/secret.go; do
	install -D -m 644 "$file" "$out/$file"
done

# server.conf names these paths. A change of that file would make dpkg ask every operator who has edited it.
# They are no symbolic links, through which the links of the pages would lead nowhere.
for page in disks redundancy install; do
	echo "See [reference/$page.md](reference/$page.md)." >"$out/docs/$page.md"
	chmod 644 "$out/docs/$page.md"
done
