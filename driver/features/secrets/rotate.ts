import { listed } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { talosClient } from '../../engine/state/stateEntries';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { Deployment } from '../../engine/state/deployment';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { splitUrn } from '../../run/urn';
import { NO_CONSENTS, update } from '../../engine/pulumi/engine';
import { Blocked, CommandError } from '../../run/exit';
import { planRoll, type Preview } from '../../plan/rollPlan';
import { recordNewToken, restoreCredentials, rotateCredentials } from '../../engine/repairs/repairs';
import { decryptedOutputs, forgetOutputs, setSecret } from '../../engine/access/stackSecrets';
import type { RunSession } from '../../run/session';
import { bundleDifferences } from './bundle';
import { mustBeSame } from './copy';
import { heldSecrets, type HeldSecrets, stateEntries } from './held';
import { newCredentials } from './newCredentials';
import { TOKEN_KEY, type TokenChange } from './proxmoxToken';
import { clientCredentialsIn } from '../../engine/repairs/credentials';
import { compareNow } from '../../plan/drift/compareNow';
import { unreadText } from '../../plan/drift/differenceText';
import { StackView } from '../../engine/view';

export interface Rotation {
  stack: Stack;
  config: StackConfig;
  held: HeldSecrets;
  /** Absent: the Proxmox token is not changed. */
  token: TokenChange | undefined;
}

/**
 * Whether an earlier rotation was interrupted: the credentials in the state are newer than those in the stack's
 * outputs. An update of the stack then finishes it.
 */
export async function wasInterrupted(stack: Stack): Promise<boolean> {
  const { talosconfig, kubeconfig } = await decryptedOutputs(stack);
  const held = clientCredentialsIn(await stateEntries(stack));
  return (
    talosClient(String(talosconfig)).clientCertificate !== held.clientCertificate || kubeconfig !== held.kubeconfig
  );
}

/** @throws CommandError if the stack has pending changes, because a rotation would apply them, too. */
export async function refusePendingChanges(stack: Stack, interrupted: boolean): Promise<void> {
  const plan = await planRoll(new StackView(stack));
  const pending = notInPlace(plan);
  if (!interrupted) pending.push(...[...plan.prepare, ...plan.remaining].map(named));
  if (pending.length === 0) return;
  throw new Blocked(
    `The credentials cannot be rotated while other changes are pending (${listed(pending)}). ` +
      `Apply them first with \`roll\` or \`up\`. To see them: ${proxOps('plan')}`,
  );
}

/**
 * Creates and tests new client credentials, writes them to the state like the provider would, and updates everything
 * that uses them. Safe to repeat: after an interrupt, it continues with the update.
 * @throws CommandError. If it happens before the update, nothing is changed.
 */
export async function rotateClientCredentials(
  rotation: Rotation,
  interrupted: boolean,
  session: RunSession,
): Promise<void> {
  const { stack, config, held } = rotation;
  const token = rotation.token?.from === rotation.token?.to ? undefined : rotation.token;
  const { progress: report } = session.log;
  if (interrupted) report('finishing an earlier rotation that was interrupted');
  const before = interrupted ? undefined : await putIntoState(rotation, report);
  if (token) await setSecret(stack, TOKEN_KEY, token.to);
  try {
    // New credentials must only cause updates in place: nothing is created, replaced or deleted.
    const more = notInPlace(await planRoll(new StackView(stack)));
    if (more.length > 0) throw new Blocked(`The rotation would do more than replace credentials (${listed(more)}).`);
    await refuseLostConfiguration(stack);
  } catch (error) {
    if (token) await setSecret(stack, TOKEN_KEY, token.from);
    if (before) await restoreCredentials(stack, before, { report });
    throw error;
  }
  // The engine does not count a new token as a change of the provider, so it would keep the old time.
  if (token) await recordNewToken(stack, { report });
  await updateUsers(stack, session);
  forgetOutputs(stack);
  const after = await heldSecrets(stack);
  if (!after)
    throw new CommandError(
      'The state has no Talos secrets after the rotation. ' +
        `Import a copy of them: ${proxOps('secrets import FILE')}`,
    );
  mustBeSame("the stack's state", after.bundle, held.bundle);
  if (await wasInterrupted(stack))
    throw new CommandError(
      'The rotation is not finished, because the stack still gives out the old credentials. ' +
        `Run it again: ${proxOps('secrets rotate')}`,
    );
  report(`rotated for cluster ${config.cluster.name}: the outputs kubeconfig and talosconfig have the new credentials`);
}

/** With new credentials, the provider sends each machine its whole configuration. @throws Blocked if one would lose a change. */
export async function refuseLostConfiguration(stack: Stack): Promise<void> {
  const { manualChanges, sides, unread } = await compareNow(new StackView(stack), 'manual changes');
  const unreachable = unread.filter((name) => sides.get(name)?.live.configuration === undefined);
  if (unreachable.length > 0)
    throw new Blocked(`The rotation stopped. ${unreadText(unreachable)} Try again when it answers.`);
  const lost = manualChanges.filter(
    ({ difference: { of, setting } }) => of === 'configuration' || setting === 'kubernetes',
  );
  if (lost.length === 0) return;
  const lines = lost.map(({ message, next }) => `${message}\n${next.text}`);
  throw new Blocked(
    ['The rotation stopped, because it would undo what was changed with talosctl.', ...lines].join('\n'),
  );
}

/** Updates everything that uses the credentials. @throws CommandError. The old credentials stay valid. */
async function updateUsers(stack: Stack, session: RunSession): Promise<void> {
  const options = { run: { runId: session.runId }, signal: session.signal, message: 'prox-ops secrets rotate' };
  try {
    await update(stack, { ...options, permissions: {}, ...NO_CONSENTS }, session.log.reconciled);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const next = `The old credentials are still valid. To continue: ${proxOps('secrets rotate')}`;
    throw new CommandError(`${error.message}\n${next}`, error.exitCode);
  }
}

/** @returns the state before the change. */
async function putIntoState(
  { stack, config, held }: Rotation,
  report: (what: string) => void,
): Promise<Deployment | undefined> {
  const addresses = planCluster(config).controlPlanes.map(({ address }) => address);
  const credentials = await newCredentials(stack, held.bundle, addresses);
  report('created new client certificates: a control plane and the Kubernetes API accept them');
  const before = await rotateCredentials(stack, credentials, assertOnlyCredentials, { report });
  report('saved them in the state; updating everything that uses the old ones');
  return before;
}

/** The secrets that identify the cluster must not change. */
function assertOnlyCredentials(before: Deployment, after: Deployment): void {
  const wrong = bundleDifferences(before, after).filter(
    (path) => !/\.outputs\.(clientConfiguration|kubeconfigRaw|kubernetesClientConfiguration)\b/.test(path),
  );
  if (wrong.length > 0)
    throw new CommandError(
      `The rotation stopped, because it would change more than the client credentials: ${listed(wrong)}.`,
    );
}

function notInPlace({ nodes, prepare, remaining }: Preview): string[] {
  const more = [...prepare, ...remaining].filter(({ ops }) => ops.some((op) => op !== 'update' && op !== 'same'));
  return [...nodes.map(({ name }) => `the node ${name}`), ...more.map(named)];
}

function named({ urn, ops }: ResourceChange): string {
  return `${ops.join(', ')} ${splitUrn(urn).name}`;
}
