import { basename } from 'node:path';
import { partition } from 'es-toolkit/array/partition';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted } from '@prox-ops/operations/runtime/words';
import { configWarnings } from '../../../config/advice/advice';
import { failuresOf } from '../../../config/failures/index';
import { patchedMachines } from '../../../config/failures/machine';
import type { IsMeant } from '../../../config/failures/templates';
import { placeholderSecrets } from '../../../config/patches/placeholders';
import type { StackConfig } from '../../../config/schema';
import { stackFileSchema } from '../../../config/jsonSchema';
import { patchPaths } from '../../../config/reading/expand';
import { pinsSchema } from '../../../config/shapes/pins';
import { planCluster } from '../../../config/plan';
import { grouped, Problem } from '../../../config/problem';
import { nextWindow } from '../../../config/releases/windows';
import { sayResult } from '../../../tools/print';
import { proxmoxToken } from '../../engine/access/access';
import { checkPolicyFile, policyPathOf } from '../../engine/policyPacks/policyConfig';
import { refuseOutdatedSdk } from '../../engine/project/packages';
import { openStack, type Project, readableStack } from '../../engine/project/project';
import { meantSecrets } from '../../plan/rules/runningSecrets';
import { refuseMissingPrivileges } from '../../rollout/guards/blockers';
import type { SCHEMA_NAMES } from '../../run/choices';
import { ExitCode, messageOf } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { missingCrds } from '../../../config/failures/missingCrds';
import { firstBuildProblems } from '../../stack/firstBuildFiles';
import { sharedWithOtherStacks } from '../../stack/otherStacks';
import type { CheckedStack, FileProblem } from '../../stack/stackDocument';
import { checkStackFile, problemLine, problemText } from '../../stack/stackFile';
import { isEncrypted, lostValues, refusedPatches, talosWarnings } from '../../stack/talosCheck';
import { missingPacks } from '../../stack/usersPacks';
import { hostLoads, stackSummaryText } from '../../show/stackCheck';
import { projectFrom, type CommonOptions } from './options';
import { StackView } from '../../engine/view';

/** `prox-ops config check`: lists all problems of the stack file, or summarizes the planned cluster. */
export async function configCheckCommand(options: CommonOptions & { online?: boolean }): Promise<ExitCode> {
  const project = projectFrom(options);
  const { stackFile } = project;
  refuseOutdatedSdk(project.directory);
  let checked = await checkStackFile(stackFile, { runsSops: true });
  for (const check of [checkFiles, checkPatches, checkFailures, checkOtherStacks, checkPolicies]) {
    const { config } = checked;
    if (!config || checked.problems.length > 0) break;
    const { problems = [], warnings = [] } = await check(config, checked, project);
    checked = { ...checked, problems, warnings: [...checked.warnings, ...warnings] };
  }
  // Ask Proxmox as well.
  if (options.online === true && checked.config && checked.problems.length === 0)
    await refuseMissingPrivileges(await tokenOf(project), checked.config);
  sayResult(options, checkJson(stackFile, checked), checkText(stackFile, checked));
  return checked.problems.length === 0 ? ExitCode.ok : ExitCode.error;
}

type Found = Partial<Pick<CheckedStack, 'problems' | 'warnings'>>;

/** The files that only a first build reads. A pull request has no key, so what it hides is only named. */
function checkFiles(config: StackConfig, { undecrypted, locate }: CheckedStack, { directory }: Project): Found {
  const first = firstBuildProblems(config, directory);
  const unchecked = [...undecrypted, ...first.undecrypted.map(locate)].map((one) => ({
    ...one,
    message: `Not checked: ${one.message ?? ''}`,
  }));
  // A cluster that exists may have the CRDs, and may share the values with Flux or Argo CD.
  const ofCrds = missingCrds(config, directory).map(locate);
  return { problems: first.problems.map(locate), warnings: [...unchecked, ...ofCrds] };
}

/** What Talos refuses, and the patches that it could not check. */
async function checkPatches(config: StackConfig, { locate }: CheckedStack): Promise<Found> {
  const patches = [...patchPaths(config)];
  if (patches.length === 0) return {};
  const unchecked = (at: PropertyKey[], why: string): Problem =>
    new Problem(at, 'a check by talosctl', `none: ${why}`, `Talos has not checked this, because ${why}`);
  try {
    await (await import('../../engine/access/talosctl.js')).provideTalosctl();
    const refused = await refusedPatches(config);
    const encrypted = patches.filter(([patch]) => isEncrypted(patch));
    const skipped = encrypted.map(([, at]) => unchecked(at, `the patch has a secret. To check it: ${proxOps('plan')}`));
    const lost = refused.length > 0 ? [] : [...(await lostValues(config)), ...(await talosWarnings(config))];
    return { problems: refused.map(locate), warnings: [...grouped(skipped), ...lost].map(locate) };
  } catch (error) {
    return { warnings: [locate(unchecked(['talos', 'patches'], `talosctl does not work: ${messageOf(error)}`))] };
  }
}

/** What Talos accepts, and what then fails. A patch that cannot be read here may be the cure. */
async function checkFailures(config: StackConfig, checked: CheckedStack, project: Project): Promise<Found> {
  const { undecrypted, locate } = checked;
  const isComplete = undecrypted.length === 0 && ![...patchPaths(config).keys()].some((patch) => 'secure' in patch);
  // The settings of an extension are usually what an encrypted patch has.
  const all = failuresOf(config, project.directory, undefined, {}, await meantSecretsOf(config, checked, project));
  const failures = all.filter(({ certain }) => isComplete || certain !== 'on a new disk');
  const isNew = failures.some(({ certain }) => certain === 'in a new cluster') && (await isUnbuilt(checked, project));
  const refusing = ['always', ...(isNew ? ['in a new cluster'] : [])];
  const [refused, others] = partition(failures, ({ certain }) => isComplete && refusing.includes(certain));
  return { problems: refused.map(locate), warnings: others.map(locate) };
}

/** Without a state, only a stack that has been set up can have nodes. */
function isSetUp({ document }: CheckedStack): boolean {
  return document.has('encryptionsalt') || document.has('secretsprovider');
}

function isUnbuilt(checked: CheckedStack, project: Project): Promise<boolean> {
  return new StackView(readableStack(project)).state().then(
    (state) => state.joinedNodes().length === 0,
    () => !isSetUp(checked),
  );
}

/** The state is read only for a secret that is a placeholder. */
async function meantSecretsOf(
  config: StackConfig,
  checked: CheckedStack,
  project: Project,
): Promise<IsMeant | undefined> {
  if (!patchedMachines(config).some(({ documents }) => placeholderSecrets(documents).length > 0)) return undefined;
  return new StackView(readableStack(project))
    .state()
    .then(meantSecrets, () => (isSetUp(checked) ? undefined : () => false));
}

async function checkOtherStacks(config: StackConfig, { locate }: CheckedStack, project: Project): Promise<Found> {
  return { warnings: (await sharedWithOtherStacks(config, project)).map(locate) };
}

/** The packs that are missing, and what is wrong in the policy file. */
async function checkPolicies(_: StackConfig, { locate }: CheckedStack, project: Project): Promise<Found> {
  const missing = missingPacks(project.stackFile);
  if (missing.length > 0) return { problems: missing.map(locate) };
  const stack = readableStack(project);
  const { problems = [], warnings = [] } = (await checkPolicyFile(stack)) ?? {};
  const inItsFile = (problem: FileProblem): FileProblem => ({ ...problem, file: basename(policyPathOf(stack)) });
  return { problems: problems.map(inItsFile), warnings: warnings.map(inItsFile) };
}

/** From the environment if set: a stack that was never built has no token in its state. */
async function tokenOf(project: Project): Promise<string> {
  const fromEnvironment = process.env.PROXMOX_VE_API_TOKEN ?? '';
  if (fromEnvironment === '') return proxmoxToken(await openStack(project));
  secrets.addToken(fromEnvironment);
  return fromEnvironment;
}

const SCHEMAS: Record<(typeof SCHEMA_NAMES)[number], () => unknown> = { stack: stackFileSchema, versions: pinsSchema };

/** `prox-ops config schema`: the JSON Schema of the stack file or of versions.yaml, for editors. */
export function configSchemaCommand(of: keyof typeof SCHEMAS): void {
  process.stdout.write(`${JSON.stringify(SCHEMAS[of](), null, 2)}\n`);
}

function warningsAndAdvice({ config, problems, warnings, locate }: CheckedStack): FileProblem[] {
  if (!config || problems.length > 0) return [];
  return [...warnings, ...configWarnings(config).map(locate)];
}

function checkText(file: string, checked: CheckedStack): string {
  const { config, problems } = checked;
  if (!config || problems.length > 0) return `${file}: ${problemText(problems)}`;
  const advice = warningsAndAdvice(checked).map(problemLine);
  if (advice.length === 0) return `${stackSummaryText(config)}\n${file}: no problem found.`;
  const lines = advice.map((line) => `  ${line}`);
  return [
    stackSummaryText(config),
    `${file}: no problem, ${counted(advice.length, 'piece')} of advice:`,
    ...lines,
  ].join('\n');
}

function checkJson(file: string, checked: CheckedStack): object {
  const { config, problems } = checked;
  const ok = problems.length === 0;
  const advice = warningsAndAdvice(checked).map((one) => ({ ...one, path: one.path.replace(/^prox-ops:/, '') }));
  const hosts = config && ok ? hostLoads(config, planCluster(config)) : [];
  const window = config && ok ? nextWindow(config.rollout.windows, Date.now()) : undefined;
  return { file, ok, problems, advice, hosts, window };
}
