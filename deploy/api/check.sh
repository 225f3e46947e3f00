#!/usr/bin/env bash
# Fails if a program that compiles with a release would not compile with this tree. Each RELEASE.zip here holds the exported
# names of a release. To add one, run in a checkout of that release: GOFLAGS=-trimpath apidiff -m -w RELEASE.zip weed
# To keep the file small, delete the tools from it, and the internal packages except internal/blob and internal/wire.
# RELEASE-json.txt has the fields of -json in the last release. To replace it, run on the source of that release: go test ./shell -run=JSONFields -record
# Usage: deploy/api/check.sh APIDIFF
set -euo pipefail
# Not in the top folder: there apidiff would take the binary weed for the export data of the module weed.
cd "$(dirname "${BASH_SOURCE[0]}")"

# Internal packages may change, except for what importable packages hand out: ids, and the types that client/filer has aliases for.
handed_out='blob[.:]|wire\.\(?\*?(Verify(Event|Progress|Result)|DanglingFile|LeakedChunk|Conversion)\b'

# These were programs, which nobody can import. They are in tools now.
programs='package weed/cmd/(bench|scale): removed'

# A program can't name an internal type, so the type may move to another folder. This matches a type that has changed in nothing else.
without_folders() { sed -E 's#weed/internal/([a-z]+/)+#weed/internal/#g' | grep -vP ': changed from (.+) to \1$' || (($? == 1)); }

# Loading the module takes most of the time, so all comparisons share one export.
present=$(mktemp)
trap 'rm -f "$present"' EXIT
"$1" -m -w "$present" weed

for release in *.zip; do
	# apidiff exits with 0 also when it finds something.
	changes=$("$1" -m -incompatible -allow-internal "$release" "$present" | without_folders)
	breaks=$(grep -P "^- (?!$programs|(package weed|\.)/internal/(?!$handed_out))" <<<"$changes") || (($? == 1))
	if [[ -n $breaks ]]; then
		printf 'These changes break programs that use the release %s. Keep the old names, and add new ones:\n%s\n' \
			"$(basename "$release" .zip)" "$breaks" >&2
		exit 1
	fi
done
