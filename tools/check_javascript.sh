#!/usr/bin/env bash
# Lints the JavaScript and checks its format, with the Biome that this script installs into .venv-biome. biome.jsonc selects the files.
#
#   tools/check_javascript.sh [--write] [PATH...]
set -euo pipefail
cd "$(dirname "$0")/.."

package=@biomejs/biome@2.6.9
folder=.venv-biome

if ! command -v npm >/dev/null; then
    echo "SKIPPED the formatter and linter of JavaScript, because npm is missing: install Node.js"
    exit 0
fi
if [ "$(cat $folder/.stamp 2>/dev/null)" != $package ]; then
    npm install --prefix $folder --no-save --ignore-scripts --no-audit --no-fund --loglevel error $package
    echo $package >$folder/.stamp
fi
if ! $folder/node_modules/.bin/biome check --error-on-warnings "$@"; then
    echo "Biome failed: correct the errors above, and those of format with \`make javascript ARGS=--write\`" >&2
    exit 1
fi
