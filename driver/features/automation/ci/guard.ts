import { Blocked } from '../../../run/exit';
import { callGitHub, type Repository } from './github';

/** A repository variable, for plans of GitHub whose private repositories have no environments. */
export const TRUST_BRANCHES = 'TRUST_ALL_BRANCHES';

export const PUBLIC_REPOSITORY =
  'These workflows do not run in a public repository, because a fork could send its own workflow to your runner. ' +
  'Remove the runner, and let the cluster pull what is merged: npx prox-ops ci init --public';

/** A job that has the credentials of the cluster. */
export interface GuardedJob {
  /** GITHUB_REF: where its workflow file comes from. */
  ref: string;
  environment: string;
  /** The owner accepts that every branch can read the secrets. */
  trustsBranches: boolean;
}

/**
 * Only GitHub's settings keep forks and branches from the runner and the secrets: they can rewrite any check in a workflow.
 * So this does not stop them. It makes a wrong setting fail at once.
 * @throws Blocked with the setting to change.
 */
export async function requireSafeSettings(repository: Repository, job: GuardedJob): Promise<void> {
  const { api, owner, repo } = repository;
  const { data } = await callGitHub('reading the repository', 'contents: read', () =>
    api.rest.repos.get({ owner, repo }),
  );
  const refused = (problem: string): Blocked => new Blocked(`${owner}/${repo}: ${problem}.`);
  if (!data.private) throw new Blocked(`${owner}/${repo}: ${PUBLIC_REPOSITORY}`);
  const branch = data.default_branch;
  if (job.ref !== `refs/heads/${branch}`)
    throw refused(
      `Only workflows of the branch ${branch} may use the credentials, and this one is from '${job.ref}'. Merge the change first`,
    );
  if (job.trustsBranches) return;
  const allowed = await allowedRefs(repository, job.environment);
  if (allowed !== `branch ${branch}`)
    throw refused(
      `Other branches than ${branch} may be able to read the secrets of the environment ${job.environment}: GitHub ` +
        `shows ${allowed} for it. Select only ${branch} in Settings > Environments > ${job.environment} > Deployment ` +
        `branches. If your plan has no environments, set the repository variable ${TRUST_BRANCHES} to true`,
    );
}

/** Which branches and tags may use an environment, in words. */
async function allowedRefs({ api, owner, repo }: Repository, environment: string): Promise<string> {
  const about = { owner, repo, environment_name: environment };
  return callGitHub('reading the environment', 'actions: read', async () => {
    const found = await api.rest.repos.getEnvironment(about).catch((error: unknown) => {
      // A plan without environments may answer with either.
      if (![403, 404].includes((error as { status?: number }).status ?? 0)) throw error;
    });
    if (!found) return 'no such environment, or no permission to read it';
    const policy = found.data.deployment_branch_policy;
    if (!policy) return 'all branches';
    // Without a protection rule in the repository, this allows every branch.
    if (!policy.custom_branch_policies) return 'all protected branches';
    const { data } = await api.rest.repos.listDeploymentBranchPolicies(about);
    return data.branch_policies.map(({ type = 'branch', name = '' }) => `${type} ${name}`).join(', ') || 'no branch';
  });
}
