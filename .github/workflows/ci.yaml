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
  check:
    name: lint and types
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          lab: true
      - run: npm run --silent lint
      - run: npm run --silent lint:workflows
      - run: npm run --silent lint:workflows:security
      - run: npm run --silent lint:renovate
      - run: npm run --silent typecheck

  test:
    name: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          lab: true
      - run: npm test

  policies:
    name: policies on a preview
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          lab: true
      - run: npm run --silent policy -- --out policies.md policies.sarif policies.json
      - if: always()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: policies
          path: policies.*
          if-no-files-found: ignore
