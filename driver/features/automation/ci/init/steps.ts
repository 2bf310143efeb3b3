import { posix } from 'node:path';
import { PUBLIC_REPOSITORY, TRUST_BRANCHES } from '../guard';
import { STATE_CA, type CiFacts, type RepositoryFacts } from './facts';

/* The parts that the generated workflows share. */

/** Renovate updates these (renovate.json5). */
export const ACTIONS = {
  checkout: 'actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2',
  node: 'actions/setup-node@39370e3970a6d050c480ffad4ff0ed4d3fdee5af # v4.1.0',
  upload: 'actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2',
  download: 'actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0',
  aws: 'aws-actions/configure-aws-credentials@e6de054238d6b7531b4efff3b6587d9aade6a06c # v6.2.3',
};

/** Not npx, which would download a package of that name if the project had none. */
export const PROX_OPS = 'node_modules/.bin/prox-ops';

export const ENVIRONMENTS = ['plan', 'production'] as const;
type Environment = (typeof ENVIRONMENTS)[number];

export function expression(text: string): string {
  return `\${{ ${text} }}`;
}

/** Joins the lines that are not false, and indents all but the first. */
export function indentedLines(indent: number, ...all: (string | false)[]): string {
  return all.filter((line) => line !== false).join(`\n${' '.repeat(indent)}`);
}

/** A path of the project as actions need it: from the root of the repository. */
export function inProject({ folder }: RepositoryFacts, path: string): string {
  return posix.join(folder, path);
}

/** What all jobs of a workflow share. */
export function jobDefaults({ stack, folder }: RepositoryFacts, backend?: string): string {
  return `permissions: {}
defaults:
  run:
    shell: bash
    working-directory: '${folder}'
env:
  ${indentedLines(2, `PULUMI_STACK: '${stack}'`, backend !== undefined && `PULUMI_BACKEND_URL: ${JSON.stringify(backend)}`)}`;
}

/** What follows the triggers of each workflow of a private repository, up to the first job. */
export function preamble(facts: CiFacts): string {
  return `${jobDefaults(facts, facts.bucket.url)}

jobs:
  public:
    name: refuse a public repository
    if: ${expression('!github.event.repository.private')}
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: |
          echo '::error::${PUBLIC_REPOSITORY}'
          exit 1
        working-directory: .`;
}

/** The condition of each job that a trigger starts directly. */
export function trustedCondition({ branch }: CiFacts): string {
  return `github.event.repository.private && github.ref == 'refs/heads/${branch}'`;
}

/** The keys of a job that reaches the cluster. It cannot write to GitHub. */
export function clusterJob(facts: CiFacts, environment: Environment, minutes: number): string {
  return indentedLines(
    4,
    `runs-on: ${expression(`vars.ROLLOUT_RUNNER || '${facts.runner}'`)}`,
    `environment: ${environment}`,
    `timeout-minutes: ${minutes}`,
    'permissions:',
    '  contents: read',
    '  actions: read # To check the settings of the environment.',
    facts.bucket.endpoint === undefined && '  id-token: write # To access the state bucket without a key.',
  );
}

/** The keys of a job on GitHub's runners, which cannot reach the cluster. */
export function hostedJob(...permissions: string[]): string {
  return indentedLines(
    4,
    'runs-on: ubuntu-24.04',
    'timeout-minutes: 15',
    'permissions:',
    ...permissions.map((one) => `  ${one}`),
  );
}

/** npm 12 needs allow-git=root for a prox-ops from Git, but with that value, npm 11.9 to 11.12 refuse it. */
const ALLOW_GIT = 'if npm config get allow-git | grep -qx none; then export npm_config_allow_git=root; fi';

/** Steps that install the packages of the checkout. A self-hosted runner need not have Node. */
export const NODE = `- uses: ${ACTIONS.node}
        with:
          node-version: 26
      - name: Install the packages
        run: |
          ${ALLOW_GIT}
          npm ci --no-audit --no-fund`;

/**
 * A step for the jobs that run policies. It finds the packs when it runs, so a new one needs no new workflow. A failure is only a
 * warning, because the stack may not use that pack. If it does, Pulumi refuses to continue without it.
 */
export const POLICY_PACKS = `- name: Install the packages of policy packs
        run: |
          ${ALLOW_GIT}
          git ls-files -z ':/*PulumiPolicy.yaml' | while IFS= read -r -d '' file; do
            pack=$(dirname "$file")
            [ -e "$pack/package-lock.json" ] || continue
            (cd "$pack" && npm ci --no-audit --no-fund </dev/null) || echo "::warning::npm ci failed in $pack"
          done`;

/** The files that start a workflow. Not a list of the project's files: that would lack those that are added later. */
export function projectPaths({ folder }: RepositoryFacts): string {
  return `['${posix.join(folder, '**')}']`;
}

/** Steps that install the default branch. @param withHistory by default, the checkout has one commit. */
export function installSteps({ branch }: RepositoryFacts, withHistory = false): string {
  // The newest commit: a run that waited, or is repeated later, must not bring back an older release.
  return `- uses: ${ACTIONS.checkout}
        with:
          ${indentedLines(10, `ref: refs/heads/${branch}`, withHistory && 'fetch-depth: 0 # To see what was merged, and when.')}
          persist-credentials: false
      ${NODE}`;
}

/** Steps that precede the first use of credentials. @param minutes of the job: the AWS session must outlast it. */
export function signIn({ bucket }: CiFacts, environment: Environment, minutes: number): string {
  const guard = `- run: ${PROX_OPS} ci guard ${environment}
        env:
          GITHUB_TOKEN: ${expression('github.token')}
          ${TRUST_BRANCHES}: ${expression(`vars.${TRUST_BRANCHES}`)}`;
  if (bucket.endpoint !== undefined) return guard;
  return `${guard}
      - if: vars.STATE_ROLE != ''
        uses: ${ACTIONS.aws}
        with:
          role-to-assume: ${expression('vars.STATE_ROLE')}
          aws-region: ${bucket.region === undefined ? expression('vars.STATE_REGION') : JSON.stringify(bucket.region)}
          role-duration-seconds: ${sessionSeconds(minutes)}`;
}

export function sessionSeconds(jobMinutes: number): number {
  return (Math.floor(jobMinutes / 60) + 1) * 3600;
}

/** The variables of a step that reaches the cluster. Only such steps get them, and `npm ci` does not. */
export function credentialVariables({ bucket, hasStateCa, hasEncryptedPatches }: CiFacts, ...others: string[]): string {
  const secret = (name: string): string => `${name}: ${expression(`secrets.${name}`)}`;
  // The login has set these if there is a role.
  const key = (name: string): string =>
    bucket.endpoint === undefined ? `${name}: ${expression(`env.${name} || secrets.${name}`)}` : secret(name);
  const caFile = `${expression('github.workspace')}/${STATE_CA}`;
  return indentedLines(
    10,
    ...['PULUMI_CONFIG_PASSPHRASE', 'PROXMOX_VE_API_TOKEN', ...others].map(secret),
    hasEncryptedPatches === true && secret('SOPS_AGE_KEY'),
    ...['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map(key),
    bucket.region === undefined && `AWS_REGION: ${expression("vars.STATE_REGION || 'us-east-1'")}`,
    hasStateCa && `AWS_CA_BUNDLE: ${caFile}`,
    hasStateCa && `NODE_EXTRA_CA_CERTS: ${caFile}`,
  );
}
