#!/usr/bin/env bash
# Repeats the tests that were added or changed since a commit, beside busy loops. A test that depends on timing fails here, and not later in CI.
# Usage: tools/stress/stress.sh COMMIT ROUNDS SECONDS GO_TEST_COMMAND...
set -euo pipefail
if ! base=$(git merge-base "$1" HEAD 2>/dev/null); then
	echo "BASE=$1 is not a commit of this history. Name one, as in: make stress BASE=HEAD~3" >&2
	exit 1
fi
rounds=$2 limit=$3
shift 3
if [[ ! "$rounds $limit" =~ ^[1-9][0-9]*\ [1-9][0-9]*$ ]]; then
	echo "COUNT=$rounds STRESS_SECONDS=$limit: give positive numbers" >&2
	exit 1
fi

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

names_in() { for file in $files; do [[ $(package_of "$file") != "$1" ]] || touched "$file"; done | sort -u; }

# Each job gets a process group, because "go test" does not pass SIGTERM on to the test.
set -m
compiled=$(mktemp)
trap 'for job in $(jobs -p); do kill -- "-$job" 2>/dev/null || true; done; rm -f "$compiled"' EXIT
# A test that is cut off may hang, so that is a failure.
trap 'echo "The tests did not end within $limit s. One of them hangs, or they need more time: make stress STRESS_SECONDS=$((limit * 3))" >&2; exit 1' ALRM
{ sleep "$limit" && kill -ALRM $$; } &
# A trap has to wait for a command in the foreground.
job() { "$@" </dev/null & wait $!; }

# This also compiles the tests before the load begins.
for package in $packages; do
	job "$@" -list=. "$package" >"$compiled"
	# "go test" passes if a build tag leaves a test out. Examples without output are only compiled, so they are not expected here.
	while read -r name; do
		if [[ $name =~ ^(Test|Fuzz) ]] && ! grep -qx "$name" "$compiled"; then
			echo "$name did not run, because its file has another build tag. Name it, as in: make stress TESTFLAGS=-tags=integration,long" >&2
			exit 1
		fi
	done <<<"$(names_in "$package")"
done

for _ in $(seq "$(getconf _NPROCESSORS_ONLN)"); do
	while kill -0 $$ 2>/dev/null; do :; done & # ends by itself if this script is killed
done

# A round runs each test once. Another round begins only if it would fit although it took twice as long as the longest so far.
longest=0
for ((round = 0; round < rounds && (round == 0 || SECONDS + 2 * longest + 5 < limit); round++)); do
	began=$SECONDS
	for package in $packages; do
		pattern=$(names_in "$package" | paste -sd'|' -)
		((round > 0)) || echo "== $package: $pattern"
		job "$@" -run="^($pattern)\$" "$package"
	done
	longest=$((SECONDS - began > longest ? SECONDS - began : longest))
done
echo "$round of $rounds rounds have run, and passed, in $SECONDS s."
