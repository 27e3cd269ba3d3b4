#!/usr/bin/env bash
# Installs from npm the clients of docs/guide/wallets.md, in the versions that the page names, and the contracts of Uniswap v3 and Safe.
# Also installs the npm packages of the test projects. `make npm-clients` runs it once .venv exists, because Node 22 may go there.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! command -v npm >/dev/null; then
    echo "clients: npm is missing, so the tests of ethers, viem, cast, forge, hardhat, Uniswap and Safe will be skipped"
    exit 0
fi
read -ra install < <(grep -m 1 '^npm install --no-save ' docs/guide/wallets.md)
# The bridge tests need anvil, in the same version as cast.
install+=("$(printf '%s\n' "${install[@]}" | sed -n 's|^@foundry-rs/cast|@foundry-rs/anvil|p')")
# snarkjs (GPL) checks a proof of the zk rollup. One test runs it as a program, and the product never uses it.
install+=(snarkjs@0.7.6)
# The kit's type declarations are checked with TypeScript, and esbuild bundles it.
install+=(typescript@7.0.2 esbuild@0.25.12)
# ethereumjs is the reference for Amsterdam. Its packages accept each other's later versions, so each is pinned.
install+=(@ethereumjs/{binarytree,block,common,evm,mpt,rlp,statemanager,tx,util,vm}@10.1.3)
# One call installs everything, because npm removes what earlier calls with --no-save have installed. The peer dependencies of Safe
# are left out: they name ethers 5, and the tests read only its compiled contracts.
install+=(@uniswap/v3-core@1.0.1 @uniswap/v3-periphery@1.4.4 @safe-global/safe-contracts@1.4.1 --legacy-peer-deps)
echo "clients: installing the wallets and tools"
"${install[@]}" --no-audit --no-fund --loglevel error
install_project() {
    echo "clients: installing the packages of $1"
    npm install --prefix "$1" --no-package-lock --no-audit --no-fund --loglevel error
}
install_project docs/wallets/hardhat
install_project tests/shardnet/dev/projects/hardhat

# The applications that the adapters must run unchanged. Hyperlane's packages include their bytecode, so their dependencies are left out.
applications=tests/shardnet/adapters/project
install_project $applications
for version in 5.3.0 5.8.0; do
    tarball=$applications/published/hyperlane-xyz-core-$version.tgz
    mkdir -p $applications/published
    [ -s $tarball ] || npm pack --silent --pack-destination $applications/published @hyperlane-xyz/core@$version
done

# Hardhat 3 and prool need Node 22. If the system's is older, it comes from conda-forge.
node22=$PWD/.venv/node22
PATH=$node22/bin:$PATH
has_node_22() { node -e 'process.exit(parseInt(process.versions.node) >= 22 ? 0 : 1)'; }
if ! has_node_22 && command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --prefix "$node22" --channel conda-forge nodejs=22
    hash -r
fi
if has_node_22; then
    install_project docs/wallets/hardhat3
    install_project tests/shardnet/dev/projects/vitest
    install_project docs/examples/observer
    # Hardhat's plugin finds its peer viem in the root folder.
    npm_config_legacy_peer_deps=true install_project tests/e2e/teams/packages
    # OpenZeppelin's plugin needs the compiler of its precompiled proxies, so lock files pin its dependencies too.
    # To change one, run `npm install --omit-lockfile-registry-resolved` in its folder.
    for project in tests/e2e/verification/hardhat{2,3}; do
        echo "clients: installing the packages of $project"
        [ $project/node_modules/.package-lock.json -nt $project/package-lock.json ] ||
            npm ci --prefix $project --ignore-scripts --no-audit --no-fund --loglevel error
    done
else
    echo "clients: Node 22 is missing, so the tests of Hardhat 3, Vite, prool and js-libp2p will be skipped"
fi
