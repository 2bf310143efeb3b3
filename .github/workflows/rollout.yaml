# Replaces nodes. Starts automatically after a merge that changes the control planes, but not if only workers
# change, or by hand. docs/automation.md explains how to stop and resume it.
name: rollout
on:
  push:
    branches: [main]
    paths: [Pulumi.prod.yaml]
  workflow_dispatch:
    inputs:
      nodes:
        description: Replace only these nodes (separated by spaces)
      max-nodes:
        description: Stop after this number of nodes
      strategy:
        description: Replace nodes, or upgrade them in place
        type: choice
        options: [auto, replace, in-place]
        default: auto
      approve-major:
        description: Allow a new major release of Talos (needs a separate approval)
        type: boolean
        default: false
      reason:
        description: Reason, for the audit log
        required: true
permissions: {}
env:
  PULUMI_STACK: prod

jobs:
  decide:
    name: whether to roll
    if: vars.PULUMI_BACKEND_URL != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    outputs:
      roll: ${{ github.event_name == 'workflow_dispatch' || steps.decide.outputs.roll == 'true' }}
      major: ${{ inputs.approve-major || steps.decide.outputs.major == 'true' }}
      why: ${{ inputs.reason || steps.decide.outputs.why }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - id: decide
        if: github.event_name == 'push'
        run: npx prox-ops ci decide "$BEFORE"
        env:
          BEFORE: ${{ github.event.before }}

  roll:
    name: roll
    needs: decide
    if: needs.decide.outputs.roll == 'true'
    runs-on: ${{ vars.ROLLOUT_RUNNER || 'prox-ops' }}
    # Major releases have a separate environment with other reviewers.
    environment: &environment ${{ needs.decide.outputs.major == 'true' && 'production-major' || 'production' }}
    # One rollout per cluster at a time. The next one waits.
    concurrency: &concurrency
      group: rollout-prod
      cancel-in-progress: false
    timeout-minutes: 720
    permissions: &permissions
      contents: read
      id-token: write # To access the state bucket without a key.
    outputs:
      handed-over: ${{ steps.roll.outputs.handed-over }}
    env:
      PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
      ROLL_CAN_HAND_OVER: 'true'
    steps: &steps
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - run: npm ci --no-audit --no-fund
      - uses: aws-actions/configure-aws-credentials@e6de054238d6b7531b4efff3b6587d9aade6a06c # v6.2.3
        with:
          role-to-assume: ${{ vars.STATE_ROLE }}
          aws-region: ${{ vars.STATE_REGION }}
          role-duration-seconds: 14400
      # `exec` replaces the shell, so that the driver gets the signal when the job is cancelled.
      - id: roll
        run: exec node driver/bin/prox-ops.js ci roll
        env:
          ROLL_NODES: ${{ inputs.nodes }}
          ROLL_MAX_NODES: ${{ inputs.max-nodes }}
          ROLL_STRATEGY: ${{ inputs.strategy }}
          ROLL_APPROVE_MAJOR: ${{ needs.decide.outputs.major }}
          ROLL_REASON: ${{ needs.decide.outputs.why }}
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          PROXMOX_VE_API_TOKEN: ${{ secrets.PROXMOX_VE_API_TOKEN }}
          PROX_OPS_DISCORD_WEBHOOK: ${{ secrets.PROX_OPS_DISCORD_WEBHOOK }}
      # GitHub kills a cancelled step after ten seconds, which is too short to restore a node. So this step does it.
      - if: cancelled()
        run: exec node driver/bin/prox-ops.js ci stopped
        env:
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          PROXMOX_VE_API_TOKEN: ${{ secrets.PROXMOX_VE_API_TOKEN }}
      # Event log and reports. etcd snapshots are in another folder and never leave the runner.
      - if: always()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: report-${{ github.job }}
          path: .prox-ops/runs
          include-hidden-files: true
          if-no-files-found: ignore
          retention-days: 90

  # Continues on another runner, because the first one runs on the node that is replaced next.
  continue:
    name: continue
    needs: [decide, roll]
    if: needs.roll.outputs.handed-over == 'true'
    runs-on: ${{ vars.ROLLOUT_RUNNER || 'prox-ops' }}
    environment: *environment
    concurrency: *concurrency
    timeout-minutes: 720
    permissions: *permissions
    env:
      PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
    steps: *steps
