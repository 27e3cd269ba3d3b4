#!/usr/bin/env bash
# Runs make targets one after another, also after a failure. Ends with the time of each, the skips, the failed tests and their logs.
#
#   tools/run_steps.sh NAME TARGET...
#
# Each target gets the folder build/reports/NAME/TARGET, which replaces that of its last run. Nothing is retried.
# A target that is written as 'TARGET&' runs beside the later ones.
set -uo pipefail
cd "$(dirname "$0")/.."

name=$1
folder=$PWD/build/reports/$name
shift
# Reset the timer, because make may pass in its own SECONDS variable.
SECONDS=0
times=
skips=
failures=
trap 'exit 130' INT

run_step() {
    local reports=$folder/$1 began=$SECONDS
    mkdir -p "$reports"
    make --no-print-directory "$1" REPORTS="$reports" 2>&1 | tee "$reports/output.log"
    echo "${PIPESTATUS[0]} $((SECONDS - began))" >"$reports/result.txt"
}

run_steps() {
    [ $# != 0 ] || return 0
    if [ "$1" = "${1%&}" ]; then
        run_step "$1"
        run_steps "${@:2}"
    else
        # Both sides of a pipe run at once. Unlike a background job, both get Ctrl-C.
        { run_step "${1%&}" >&3 3>&- | run_steps "${@:2}" 3>&-; } 3>&1
    fi
}

# Print each reason for a skip in the log $1 once. pytest writes "SKIPPED [COUNT] PLACE: REASON".
skips_in() {
    awk '/^SKIPPED \[/ { count = substr($2, 2) + 0; sub(/^[^ ]* [^ ]* [^ ]* /, ""); tests[$0] += count; next }
        /^SKIPPED /
        END { for (reason in tests) print "SKIPPED " tests[reason] " of the tests: " reason }' "$1" | sort
}

# The result of an earlier run, such as one by root, must not count for this one.
for step in "$@"; do
    if ! rm -rf "${folder:?}/${step%&}"; then
        echo "$name: cannot delete the reports of an earlier run: delete $folder as its owner" >&2
        exit 1
    fi
done
run_steps "$@"
for step in "$@"; do
    target=${step%&}
    reports=$folder/$target
    # A step that left no result has failed.
    read -r status seconds < <(cat "$reports/result.txt" || echo 1 0)
    skipped=$(skips_in "$reports/output.log")
    [ -z "$skipped" ] || skips+=$skipped$'\n'
    counts=$(sed -n 's/^=\{1,\} \(.*\) in [0-9.]*s .*=$/ (\1)/p' "$reports/output.log" | tail -n 1)
    times+=$(printf '%s: %5d s, exit code %d: make %s%s' "$name" "$seconds" "$status" "$target" "$counts")$'\n'
    if [ "$status" != 0 ]; then
        failures+="FAILED make $target"$'\n'"    output: $reports/output.log"$'\n'
        # A step without failed tests, such as a check or an installation, explains itself in its last lines.
        failures+=$(cat "$reports/failed.txt" 2>/dev/null || tail -n 10 "$reports/output.log" | sed 's/^/    | /')$'\n'
    fi
done

printf '\n%s%s: %5d s in all\n' "$times" "$name" "$SECONDS"
printf '%s' "$skips" "${failures:-$name: every step passed$'\n'}"
[ -z "$failures" ]
