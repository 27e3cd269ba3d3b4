#!/usr/bin/env bash
# Installs from npm the clients of docs/guide/wallets.md, in the versions that the page names, and the contracts of Uniswap v3 and Safe.
# Also installs the npm packages of the gate's test projects, and with the argument `all` those that only the release suite needs.
# `make npm-clients` and `make clients` run it once .venv exists, because Node 22 may go there.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! command -v npm >/dev/null; then
    echo "clients: npm is missing, so the tests of ethers, viem, cast, forge, hardhat, Uniswap and Safe will be skipped"
    exit 0
fi

install_wallets() {
    read -ra install < <(grep -m 1 '^npm install --no-save ' docs/guide/wallets.md)
    # The bridge tests need anvil, in the same version as cast.
    install+=("$(printf '%s\n' "${install[@]}" | sed -n 's|^@foundry-rs/cast|@foundry-rs/anvil|p')")
    # snarkjs (GPL) checks a proof of the zk rollup. One test runs it as a program, and the product never uses it.
    install+=(snarkjs@0.7.6)
    # The kit's type declarations are checked with TypeScript, and esbuild bundles it.
    install+=(typescript@7.0.2 esbuild@0.25.12)
    # ethereumjs is the reference for Amsterdam. Its packages accept each other's later versions, so each is pinned.
    install+=(@ethereumjs/{binarytree,block,common,evm,mpt,rlp,statemanager,tx,util,vm}@10.1.3)
    # axe-core (MPL-2.0) checks the explorer's accessibility. Only tests load it.
    install+=(axe-core@4.14.1)
    # One call installs everything, because npm removes what earlier calls with --no-save have installed. The peer dependencies of Safe
    # are left out: they name ethers 5, and the tests read only its compiled contracts.
    "${install[@]}" @uniswap/v3-core@1.0.1 @uniswap/v3-periphery@1.4.4 @safe-global/safe-contracts@1.4.1 --legacy-peer-deps
    # npm 10 deletes the commands cast, forge and anvil along with the packages of other platforms.
    npm rebuild --ignore-scripts
}

install_part() {
    case $1 in
    wallets) install_wallets ;;
    # Hyperlane's packages include their bytecode, so their dependencies are left out.
    @hyperlane-xyz/*)
        published=tests/shardnet/adapters/project/published
        mkdir -p $published
        [ -s "$published/hyperlane-xyz-core-${1##*@}.tgz" ] || npm pack --pack-destination $published "$1"
        ;;
    # OpenZeppelin's plugin needs the compiler of its precompiled proxies, so lock files pin its dependencies too.
    # The lock file of MetaMask's controllers keeps out packages whose licences have not been checked.
    # So does the lock file of Grafana's packages. @grafana/prometheus is under the AGPL, so only tests may load it.
    # To change one, run `npm install --omit-lockfile-registry-resolved` in its folder.
    tests/e2e/verification/* | tests/e2e/explorer/wallet/controllers | tests/e2e/monitoring/grafana)
        [ "$1/node_modules/.package-lock.json" -nt "$1/package-lock.json" ] || npm ci --prefix "$1" --ignore-scripts
        ;;
    # Hardhat's plugin finds its peer viem in the root folder.
    # npm 10 crashes while it resolves Vitest's optional peers, none of which the tests use.
    tests/e2e/teams/packages | tests/shardnet/dev/projects/vitest) npm install --prefix "$1" --no-package-lock --legacy-peer-deps ;;
    *) npm install --prefix "$1" --no-package-lock ;;
    esac
}

parts=(wallets tests/shardnet/dev/projects/hardhat docs/wallets/hardhat)
# The compiler of the adapters, and the applications that they must run unchanged.
parts+=(tools/adapters tests/shardnet/adapters/project @hyperlane-xyz/core@5.3.0 @hyperlane-xyz/core@5.8.0)

# Hardhat 3 and prool need Node 22. If the system's is older, it comes from conda-forge.
node22=$PWD/.venv/node22
PATH=$node22/bin:$PATH
has_node_22() { node -e 'process.exit(parseInt(process.versions.node) >= 22 ? 0 : 1)'; }
if ! has_node_22 && command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --prefix "$node22" --channel conda-forge nodejs=22
    hash -r
fi
if has_node_22; then
    parts+=(tests/shardnet/dev/projects/vitest docs/wallets/hardhat3)
    [ "${1:-}" != all ] || parts+=(tests/e2e/verification/hardhat{2,3} tests/e2e/teams/packages docs/examples/observer)
    [ "${1:-}" != all ] || parts+=(tests/e2e/explorer/wallet/controllers tests/e2e/monitoring/grafana)
else
    echo "clients: Node 22 is missing, so the tests of Hardhat 3, Vite, prool, js-libp2p, MetaMask and the dashboard will be skipped"
fi

# A part's output is printed in one piece. The status of a failure is always 1, because after 255 xargs would not wait for the others.
report_part() {
    if output=$(bash -euo pipefail -c 'install_part "$0"' "$1" 2>&1); then
        echo "clients: installed $1 in $SECONDS s"
    else
        printf '%s\nclients: could not install %s\n' "$output" "$1" >&2
        return 1
    fi
}

export -f install_wallets install_part report_part
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error
echo "clients: installing ${#parts[@]} sets of npm packages"
# Unlike background jobs, the children of xargs get Ctrl-C.
printf '%s\n' "${parts[@]}" | xargs -n 1 -P 4 bash -c 'report_part "$0"'
