#!/usr/bin/env bash
# Rewrites the lock files from requirements/*.in. Existing pins stay, unless an argument such as `--upgrade-package trio` moves them.
# Each file covers all platforms and Pythons. It holds names, versions, markers and hashes only: users choose their own package index.
set -euo pipefail
cd "$(dirname "$0")/.."
tools/setup.sh uv
for name in uv build runtime dev vyper ape wake; do
    echo "lock: $name"
    overrides=(--overrides requirements/overrides.txt)
    [ ! -f "requirements/$name-overrides.txt" ] || overrides+=(--overrides "requirements/$name-overrides.txt")
    .venv-uv/bin/uv pip compile --quiet --universal --python-version 3.11 --generate-hashes --no-header \
        "${overrides[@]}" --output-file "requirements/$name.lock" "requirements/$name.in" "$@"
done
