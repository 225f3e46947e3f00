#!/usr/bin/env bash
# Repeats the tests that were added or changed since a commit, beside busy loops. A test that depends on timing fails here, and not later in CI.
# Usage: tools/stress.sh COMMIT GO_TEST_COMMAND...
set -euo pipefail
base=$(git merge-base "$1" HEAD)
shift

test_names() { sed -nE '/func TestMain\(/d; s/^[ +]?func ((Test|Fuzz)[A-Za-z0-9_]*)\(.*/\1/p'; }

# touched FILE prints the tests that the change of a file concerns.
touched() {
	local names
	names=$(git diff --function-context --unified=0 "$base" -- "$1" | test_names)
	# A file that git does not know yet, or in which only helpers have changed, concerns all of its tests.
	[[ -n $names ]] || names=$(test_names <"$1")
	# A file without tests is a harness, which concerns the whole package.
	echo "${names:-.*}"
}

files=$(git diff --name-only --diff-filter=d "$base" -- '*_test.go' && git ls-files --others --exclude-standard -- '*_test.go')
if [[ -z $files ]]; then
	echo "No test has changed since $(git rev-parse --short "$base"). Name an earlier commit: make stress BASE=HEAD~3" >&2
	exit 1
fi
packages=$(sed 's|^|./|; s|/[^/]*$||' <<<"$files" | sort -u)

# shellcheck disable=SC2086 # several packages
"$@" -run='^$' $packages >/dev/null # compiles before the load begins

trap 'kill $(jobs -p)' EXIT
for _ in $(seq "$(getconf _NPROCESSORS_ONLN)"); do
	while kill -0 $$ 2>/dev/null; do :; done & # ends by itself if this script is killed
done

status=0
for package in $packages; do
	names=$(for file in $files; do [[ ./${file%/*} != "$package" ]] || touched "$file"; done | sort -u | paste -sd'|' -)
	echo "== $package: $names"
	"$@" -run="^($names)\$" "$package" || status=1
done
exit $status
