import type { Stack } from '@pulumi/pulumi/automation';
import { withPulumi } from '@prox-ops/operations/runtime/findings/remedy';
import { CommandError, ExitCode, messageOf } from '../../run/exit';
import { isService, requireBackend } from '../project/backend';
import { callPulumi, type CliPlace } from '../pulumi/engineCommand';
import { unreadableState } from '../state/unreadableState';
import { updatesFromCli } from '../state/updateHistory';
import { describeLock, lockOwnerState } from './owner';
import { probeLocks } from './probe';
import type { Locks, StackLock } from './store';

/** The locks of a stack whose files the driver cannot reach. */
export function cliLocks({ name, workspace }: Pick<Stack, 'name' | 'workspace'>): Locks {
  const place = { directory: workspace.workDir, environment: workspace.envVars };
  const { url } = requireBackend(place.directory, { ...process.env, ...place.environment });
  const list = (): Promise<StackLock[]> => (isService(url) ? runningUpdate(place, name, url) : lasting(place, name));
  return {
    list,
    // `pulumi cancel` removes all locks, so it must not meet one that another run has taken since.
    remove: async (lock) => {
      const all = await list();
      if (!all.some(({ id }) => id === lock.id)) return;
      const other = all.find((one) => one.id !== lock.id && lockOwnerState(one) !== 'gone');
      if (other)
        throw new CommandError(
          `The stack's lock stays, because Pulumi could only remove it together with that of ${describeLock(other)}. ` +
            `When both runs have ended: ${withPulumi(`pulumi cancel --stack ${name}`)}`,
          ExitCode.held,
        );
      await callPulumi(place, ['cancel', '--yes', '--stack', name]);
    },
  };
}

/** As `pulumi stack --output json` prints it. */
export interface ServiceStack {
  version?: number;
  /** In Pulumi Cloud the last update, and on other servers one that runs. */
  activeUpdate?: string;
  currentOperation?: { started: string };
  manifest?: { time?: string };
}

async function runningUpdate(place: CliPlace, name: string, url: string): Promise<StackLock[]> {
  const [[last], printed] = await Promise.all([
    updatesFromCli(place, name, 1),
    callPulumi(place, ['stack', '--output', 'json', '--stack', name]).catch((error: unknown) => {
      if (messageOf(error).includes('unknown flag')) return '{}';
      throw error;
    }),
  ]).catch((error: unknown) => {
    throw unreadableState(name, error, ExitCode.blocked);
  });
  return serviceLocks(new URL(url).hostname, JSON.parse(printed) as ServiceStack, last);
}

/** A service knows neither the machine nor the process of an update. @param last the newest entry of the history. */
export function serviceLocks(
  host: string,
  { version = 0, activeUpdate, currentOperation, manifest }: ServiceStack,
  last?: { version: number; result?: string; startTime: string },
): StackLock[] {
  const isListed = last?.result === 'in-progress';
  // Some servers list an update only after its end.
  const isUnlisted = Boolean(activeUpdate) && version > (last?.version ?? 0) && !host.endsWith('.pulumi.com');
  if (!isListed && !isUnlisted && !currentOperation) return [];
  const user = `update-${activeUpdate?.slice(0, 8) ?? last?.version}`;
  const since = currentOperation?.started ?? (isListed ? last.startTime : manifest?.time);
  return [{ id: user, user, host, pid: 0, since: new Date(since ?? Date.now()) }];
}

/** Without those of other runs that only ask, too. */
async function lasting(place: CliPlace, name: string): Promise<StackLock[]> {
  const first = await probeLocks(place, name);
  if (first.length === 0) return [];
  return (await probeLocks(place, name)).filter(({ id }) => first.some((one) => one.id === id));
}
