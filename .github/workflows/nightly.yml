name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    name: make ${{ matrix.arguments }}
    strategy:
      fail-fast: false
      matrix:
        # tests/test_areas.py checks that no area is missing.
        arguments:
          - clients test-long
          - test-release AREA=faults
          - test-release AREA=joining
          - test-release AREA=rotation
          - test-release AREA=hostile
          - test-release AREA=simulation
          - test-release AREA=clients
          - test-release AREA=apps
          - test-release AREA=upgrade
          - test-release AREA=deploy
          - test-release AREA=bench
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The area upgrade runs earlier releases from the history.
          fetch-depth: 0
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - uses: actions/setup-node@v7
        with:
          node-version: "22"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      # Use the runner's Compose. Ubuntu's package is too old for the runner's Python and Docker.
      - run: sudo install /usr/libexec/docker/cli-plugins/docker-compose /usr/local/bin
      # The tests build their images from Debian's packages, whose keys Ubuntu lacks.
      - if: endsWith(matrix.arguments, '=deploy')
        run: sudo apt-get update -q && sudo apt-get install -q --yes debian-archive-keyring
      # Root installs the system packages, and creates network namespaces and containers.
      - run: sudo env "PATH=$PATH:$RUNNER_TEMP/bin" CI=true make ${{ matrix.arguments }} REPORTS=build/reports/long
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arguments }}
          path: build/reports
