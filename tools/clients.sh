#!/usr/bin/env bash
# Installs the clients of docs/guide/wallets.md from npm, with the command and the versions that the page names.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! command -v npm >/dev/null; then
    echo "clients: npm is missing, so the tests of ethers, viem, cast, forge and hardhat will be skipped"
    exit 0
fi
read -ra install < <(grep -m 1 '^npm install --no-save ' docs/guide/wallets.md)
# The bridge tests need anvil, in the same version as cast.
install+=("$(printf '%s\n' "${install[@]}" | sed -n 's|^@foundry-rs/cast|@foundry-rs/anvil|p')")
"${install[@]}" --no-audit --no-fund --loglevel error
npm install --prefix docs/wallets/hardhat --no-package-lock --no-audit --no-fund --loglevel error
