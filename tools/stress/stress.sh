#!/usr/bin/env bash
# Repeats the tests that were added or changed since a commit, beside busy loops. A test that depends on timing fails here, and not later in CI.
# Usage: tools/stress/stress.sh COMMIT GO_TEST_COMMAND...
set -euo pipefail
if ! base=$(git merge-base "$1" HEAD 2>/dev/null); then
	echo "BASE=$1 is not a commit of this history. Name one, as in: make stress BASE=HEAD~3" >&2
	exit 1
fi
shift

test_names() { sed -nE '/func TestMain\(/d; s/^[ +]?func ((Test|Fuzz|Example)[A-Za-z0-9_]*)\(.*/\1/p'; }

# helpers prints a formatted Go file without its tests, imports and comments.
helpers() {
	awk '/^func (Test|Fuzz|Example)/ && !/^func TestMain\(/ || /^import / { inside = /[({,]$/; next }
		inside { inside = !/^[)}]$/; next }
		!/^(\/\/|$)/'
}

# touched FILE prints the tests that the change of a file concerns.
touched() {
	local names=
	if [[ $(git show "$base:$1" 2>/dev/null | helpers) == "$(helpers <"$1")" ]]; then
		names=$(git diff --function-context --unified=0 "$base" -- "$1" | test_names)
	fi
	# A new file, or a changed helper, concerns all tests of the file.
	[[ -n $names ]] || names=$(test_names <"$1")
	# A file without tests is a harness, which concerns the whole package.
	echo "${names:-.*}"
}

files=$(git diff --name-only --diff-filter=d "$base" -- '*_test.go' && git ls-files --others --exclude-standard -- '*_test.go')
if [[ -z $files ]]; then
	echo "No test has changed since $(git rev-parse --short "$base"), so nothing was checked. For earlier changes: make stress BASE=HEAD~3" >&2
	exit 1
fi
package_of() { dirname "./$1"; }
packages=$(for file in $files; do package_of "$file"; done | sort -u)

# shellcheck disable=SC2086 # several packages
"$@" -run='^$' $packages >/dev/null # compiles before the load begins

# Each job gets a process group, because "go test" does not pass SIGTERM on to the test.
set -m
trap 'for job in $(jobs -p); do kill -- "-$job" 2>/dev/null || true; done' EXIT
for _ in $(seq "$(getconf _NPROCESSORS_ONLN)"); do
	while kill -0 $$ 2>/dev/null; do :; done & # ends by itself if this script is killed
done

status=0
for package in $packages; do
	names=$(for file in $files; do [[ $(package_of "$file") != "$package" ]] || touched "$file"; done | sort -u)
	pattern=$(paste -sd'|' - <<<"$names")
	echo "== $package: $pattern"
	"$@" -run="^($pattern)\$" "$package" </dev/null &
	wait $! || status=1

	# "go test" passes if a build tag leaves a test out. Examples without output are only compiled, so they are not expected here.
	compiled=$("$@" -list=. "$package")
	while read -r name; do
		if [[ $name =~ ^(Test|Fuzz) ]] && ! grep -qx "$name" <<<"$compiled"; then
			echo "$name did not run, because its file has another build tag. Name it, as in: make stress TESTFLAGS=-tags=integration,long" >&2
			status=1
		fi
	done <<<"$names"
done
exit $status
