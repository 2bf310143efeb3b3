import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { Blocked } from '../../run/exit';
import { operationOf } from '../../run/phases';
import { isUsersResource, splitUrn } from '../../run/urn';
import { ChangeSet, isUsersChange, type ResourceChange } from '../pulumi/changes';
import { hasUnknown, type StateEntry } from './deployment';
import type { StackState } from './state';
import { isProviderEntry, isUsersEntry } from './usersEntries';

/** A resource of the user's own program that a command deletes or replaces. */
export interface UsersLoss {
  urn: string;
  action: 'delete' | 'replace';
  /** The replacement depends on a value that the preview does not know. */
  isUncertain?: true;
}

/** The resources of the user that a preview deletes or replaces. Leaves out what exists only in the state. */
export function usersLosses(changes: readonly ResourceChange[] = []): UsersLoss[] {
  return changes.flatMap((change): UsersLoss[] => {
    const { urn, ops, retained, after, isStateOnly } = change;
    if (!isUsersChange(change) || isStateOnly) return [];
    if (ops.some((op) => ['replace', 'create-replacement', 'delete-replaced'].includes(op)))
      return [{ urn, action: 'replace', ...(hasUnknown(after) && { isUncertain: true }) }];
    return ops.includes('delete') && !retained ? [{ urn, action: 'delete' }] : [];
  });
}

/** Kubernetes objects that the program describes completely, so that a new one has all that the old one had. */
const WITHOUT_DATA =
  /^kubernetes:(core|apps|batch|\w[\w.]*\.k8s\.io)\/\w+:(ConfigMap|Secret|Service|Ingress|Deployment|DaemonSet|Job|CronJob|(Cluster)?Role(Binding)?)(Patch)?$/;

/** A replacement deletes the resource, too. It is harmless only for a type that is known to hold no data. */
export function mayLoseData({ urn, action }: UsersLoss): boolean {
  return action === 'delete' || !WITHOUT_DATA.test(splitUrn(urn).type);
}

/** Whether deleting this entry deletes something of the user that exists outside the state. */
export function isUsersObject(entry: StateEntry): boolean {
  const { custom, external, retainOnDelete } = entry;
  return isUsersEntry(entry) && custom && !isProviderEntry(entry) && external !== true && retainOnDelete !== true;
}

/** `photos (Bucket)` */
export function usersResourceText({ urn }: { urn: string }): string {
  const { type, name } = splitUrn(urn);
  return `${name} (${usersKindOf(type)})`;
}

export function usersKindOf(type: string): string {
  const kind = type.split(':').at(-1) ?? type;
  return kind === 'VmLegacy' ? 'VM' : type === 'pulumi-nodejs:dynamic:Resource' ? 'dynamic resource' : kind;
}

/** What an update or a destroy can reach, and what it may lose. Without targets, it reaches all resources. */
interface Reach {
  targets?: readonly string[] | undefined;
  confirmedLosses?: readonly UsersLoss[] | undefined;
}

/** The losses that a confirmation of `allowed` does not cover. */
export function lossesBeyond(losses: readonly UsersLoss[], allowed: readonly UsersLoss[]): UsersLoss[] {
  return losses.filter(
    ({ urn, action }) => !allowed.some((one) => one.urn === urn && (one.action === 'delete' || action === 'replace')),
  );
}

/**
 * Call it right before an update. The program may read anything, and the plan may be hours old. So an update that can reach
 * a resource of the user is previewed once more.
 * @throws Blocked if it would lose one that was not confirmed.
 */
export async function refuseUnconfirmedUpdate(
  state: StackState,
  { targets, confirmedLosses }: Reach,
  preview: (onEvent: (event: EngineEvent) => void) => Promise<void>,
): Promise<void> {
  const isReached = ({ urn }: StateEntry): boolean =>
    targets?.some((target) => target === urn || target.includes('*')) ?? true;
  if (!state.wholeStack().filter(isUsersObject).some(isReached)) return;
  const changes = new ChangeSet();
  await preview((event) => changes.add(event));
  refuseUnconfirmed(usersLosses(changes.all()), confirmedLosses);
}

/** The same for a destroy, which needs no preview. */
export function refuseUnconfirmedDestroy(state: StackState, { targets, confirmedLosses }: Reach): void {
  const objects = state.wholeStack().filter(isUsersObject);
  const reached = objects.filter(({ urn }) => targets?.includes(urn) ?? true);
  refuseUnconfirmed(
    reached.map(({ urn }) => ({ urn, action: 'delete' })),
    confirmedLosses,
  );
}

function refuseUnconfirmed(losses: UsersLoss[], confirmed: readonly UsersLoss[] = []): void {
  const more = lossesBeyond(losses, confirmed).map((one) => `${one.action} ${usersResourceText(one)}`);
  if (more.length === 0) return;
  throw new Blocked(
    `The run stopped before an update that would ${named(more, Infinity)} of your own program, because its plan ` +
      `did not say so.\nTo see what differs now: ${proxOps('plan')}`,
  );
}

export interface UpdateListeners {
  /** In an update or a destroy, it gets no steps of the user's resources. */
  onEvent?: (event: EngineEvent) => void;
  /** Gets those steps. */
  onUsersEvent?: (event: EngineEvent) => void;
}

/** Gives each event to its listener. Those that follow the nodes would take the user's VM for one of them. */
export function dividedListener({ onEvent, onUsersEvent }: UpdateListeners): (event: EngineEvent) => void {
  return (event) => {
    const step = operationOf(event);
    const isUsers = step !== undefined && isUsersResource(step.urn, step.new?.parent ?? step.old?.parent);
    (isUsers ? onUsersEvent : onEvent)?.(event);
  };
}
