#!/usr/bin/env bash
# Runs make targets one after another, also after a failure. Ends with the time of each, the failed tests, and where their logs are.
#
#   tools/run_steps.sh NAME TARGET...
#
# Each target gets the folder build/reports/NAME/TARGET, which replaces that of its last run. Nothing is retried.
set -uo pipefail
cd "$(dirname "$0")/.."

name=$1
shift
# Reset the timer, because make may pass in its own SECONDS variable.
SECONDS=0
times=
failures=
trap 'exit 130' INT

for target in "$@"; do
    reports=$PWD/build/reports/$name/$target
    rm -rf "$reports"
    mkdir -p "$reports"
    began=$SECONDS
    make --no-print-directory "$target" REPORTS="$reports" 2>&1 | tee "$reports/output.log"
    status=${PIPESTATUS[0]}
    counts=$(sed -n 's/^=\{1,\} \(.*\) in [0-9.]*s .*=$/ (\1)/p' "$reports/output.log" | tail -n 1)
    times+=$(printf '%s: %5d s, exit code %d: make %s%s' "$name" $((SECONDS - began)) "$status" "$target" "$counts")$'\n'
    if [ "$status" != 0 ]; then
        failures+="FAILED make $target"$'\n'"    output: $reports/output.log"$'\n'
        # A step without failed tests, such as a check or an installation, explains itself in its last lines.
        failures+=$(cat "$reports/failed.txt" 2>/dev/null || tail -n 10 "$reports/output.log" | sed 's/^/    | /')$'\n'
    fi
done

printf '\n%s%s: %5d s in all\n' "$times" "$name" "$SECONDS"
printf '%s' "${failures:-$name: every step passed$'\n'}"
[ -z "$failures" ]
