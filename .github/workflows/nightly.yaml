# Every night, builds the production cluster in the lab with the real provider plugins and replaces its nodes, and runs
# the slow tests. Needs no credentials. Opens an issue for each failure.
name: nightly
on:
  schedule:
    - cron: '40 1 * * *'
  workflow_dispatch:
permissions: {}
concurrency:
  group: nightly
  cancel-in-progress: true

jobs:
  rehearse:
    name: rehearse
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          lab: true
      - run: npx prox-ops lab plugins
        env:
          GITHUB_TOKEN: ${{ github.token }} # Without it, GitHub limits requests to a few per hour.
      - run: npm start -- --size production --plugins installed
      - run: npx mocha test/e2e/membership.test.ts test/e2e/byHand.test.ts test/e2e/adoptedDisk.test.ts test/dataLoss/dataLoss.test.ts
        env:
          PROX_OPS_TEST_PLUGINS: installed

  slow:
    name: slow ${{ matrix.shard }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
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
      - name: Prepare the host for the test of the image
        run: sudo apt-get update && sudo apt-get install --yes debian-archive-keyring debootstrap podman
      # Real Talos nodes need root. HOME has the cache of the tools.
      - run: sudo --preserve-env=CI,HOME,SHARD env "PATH=$PATH" npm run test:slow
        env:
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
      # The step that saves the cache runs without root.
      - if: always()
        run: sudo chown --recursive "$USER" "$HOME/.cache"

  simulate:
    name: simulate
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
      issues: write # To open an issue with the seed of a schedule that breaks a rule.
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      # Each night runs other schedules.
      - run: npm run simulate -- --minutes 60 --from "${GITHUB_RUN_NUMBER}0000000" --findings simulation.json
        continue-on-error: true # A later step opens an issue with the seed.
      - run: npm run simulate -- --histories --minutes 30 --from "${GITHUB_RUN_NUMBER}0000000" --findings histories.json
        continue-on-error: true
      # A simulation that has crashed leaves no file. Then its step fails, and the job `report` opens an issue.
      - run: npx prox-ops ci issues simulation.json
        env:
          GITHUB_TOKEN: ${{ github.token }}
      - run: npx prox-ops ci issues histories.json
        if: ${{ !cancelled() }}
        env:
          GITHUB_TOKEN: ${{ github.token }}

  report:
    name: report
    needs: [rehearse, slow, simulate]
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      issues: write # To open an issue for each failed job.
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: npx prox-ops ci issues --job "rehearsal=$REHEARSAL" --job "slow-tests=$SLOW" --job "simulation-job=$SIMULATION"
        env:
          GITHUB_TOKEN: ${{ github.token }}
          REHEARSAL: ${{ needs.rehearse.result }}
          SLOW: ${{ needs.slow.result }}
          SIMULATION: ${{ needs.simulate.result }}
