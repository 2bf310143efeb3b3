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
      - run: npm start -- --plugins installed
      - run: npm run test:e2e -- test/engine/rollout.test.ts test/e2e/dataDisk.test.ts
        env:
          PROX_OPS_TEST_PLUGINS: installed

  e2e:
    name: e2e
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    permissions:
      contents: read
    strategy:
      fail-fast: false
      max-parallel: 10
      matrix:
        suite:
          - addons
          - adopt
          - automation
          - backend
          - backend-cluster
          - backupBucket
          - cancelledRollout
          - config-changes
          - controlPlanes
          - dataDisk
          - deadNode
          - drivers
          - engineModel
          - faults
          - firstCluster
          - firstCni
          - gitops
          - identity
          - inPlace
          - keptStorage
          - killed
          - kubernetes
          - labKubernetes
          - labPodNetwork
          - labProxmoxPlugin
          - localData
          - lostState
          - machines
          - membership
          - moveState
          - newcomer
          - newerEtcd
          - ntfy
          - oneReading
          - onlyControlPlane
          - orphans
          - parallel
          - plan
          - podNetwork
          - policies
          - policyTopics
          - production
          - provider-traps
          - proxmoxAccess
          - rebuild
          - rebuildAll
          - rebuildSnapshot
          - rollback
          - runbooks
          - secondYear
          - secretsRotate
          - silences
          - staleFolder
          - talosMinors
          - unattended
          - verify
          - workflows
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          lab: true
      - run: npm run test:e2e -- "test/e2e/$SUITE.test.ts"
        env:
          SUITE: ${{ matrix.suite }}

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
        with:
          node: 24 # A schedule takes 40 % less time than with Node 20.
      # Each night runs other schedules.
      - run: npm run simulate -- --minutes 60 --from "${GITHUB_RUN_NUMBER}0000000" --findings simulation.json
        continue-on-error: true # The next step opens an issue.
      - run: npx prox-ops ci issues simulation.json
        env:
          GITHUB_TOKEN: ${{ github.token }}

  mutations:
    name: mutations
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
      - run: npm run test:mutations

  report:
    name: report
    needs: [rehearse, e2e, mutations]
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
      - run: npx prox-ops ci issues --job "rehearsal=$REHEARSAL" --job "e2e=$E2E" --job "mutations=$MUTATIONS"
        env:
          GITHUB_TOKEN: ${{ github.token }}
          REHEARSAL: ${{ needs.rehearse.result }}
          E2E: ${{ needs.e2e.result }}
          MUTATIONS: ${{ needs.mutations.result }}
