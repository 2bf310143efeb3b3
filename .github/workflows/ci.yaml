# Checks prox-ops itself. No job has credentials or a self-hosted runner, so all of them also run for pull requests from
# forks. The workflows for a cluster come from `prox-ops ci init` (docs/automation.md).
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions: {}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [unit, lint, real, package, data, compat]
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
          fetch-depth: 0 # The tests check out earlier releases.
      - uses: ./.github/actions/setup
        with:
          lab: true
      - name: Prepare the host for real Talos nodes
        run: |
          sudo modprobe --all br_netfilter vxlan
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba
          sudo ln --symbolic "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/
      # Real Talos nodes need root. HOME has the cache of the tools.
      - run: sudo --preserve-env=CI,HOME env "PATH=$PATH" bash .ci/run "$PART"
        env:
          PART: ${{ matrix.part }}
      # The step that saves the cache runs without root.
      - if: always()
        run: sudo chown --recursive "$USER" "$HOME/.cache"
