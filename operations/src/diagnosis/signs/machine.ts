import { fewAtOnce } from '../../clients/askNodes.js';
import { readEtcdState } from '../../clients/etcdState.js';
import type { Session } from '../../clients/session.js';
import type { MachineStatus } from '../../clients/talosOutput.js';
import type { TalosService } from '../../clients/talosServices.js';
import { tryRead } from '../../runtime/read.js';
import { KIB, gib } from '../../runtime/sizes.js';
import type { Member } from '../facts.js';
import { describeContainer, failingContainers, hasRun } from './containers.js';
import { abnormalLines, type LogRules, signsInLog } from './logLines.js';
import { exitsInRuntimeLog } from './runtimeLog.js';
import type { Ask, RawSign } from './sign.js';

/* What Talos reports about a machine. It needs neither the kubelet nor the Kubernetes API. */

/** The end of the log of a Talos service, or of a container as NAMESPACE/POD:CONTAINER. */
export interface LogEnd {
  source: string;
  lines: string[];
  /** Why it could not be read. */
  trouble?: string;
  /** Shows the log of an application. Such a log may contain passwords, so it is never read. */
  command?: string;
}

export interface MachineReport {
  signs: RawSign[];
  /** Of what fails. */
  logs: LogEnd[];
}

export interface AskedMachine {
  member: Member;
  /** What Kubernetes shows as failing: `kubelet`, or containers of the control plane. */
  failing: string[];
  ask: Ask;
  now: number;
}

const CONTROL_PLANE = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const CONTROLLERS = 'controller-runtime';
/** The services whose logs may be quoted. An extension is an application. */
const SERVICES = ['etcd', 'kubelet', 'cri', 'containerd', 'apid', 'trustd'];
/** Only the abnormal lines of these logs are of interest. */
const MIXED: Record<string, LogRules> = {
  kernel: { source: 'kernel', rank: 'machine', countsEachError: true },
  machined: { source: 'Talos', rank: 'program', countsEachError: true },
  [CONTROLLERS]: { source: 'Talos controller', rank: 'service', countsEachError: false },
};
/** The part of its memory below which a machine counts as short of it. */
const SHORT_OF_MEMORY = 0.1;
/** Milliseconds. */
const PROBE = 3_000;
const NO_ANSWER = 'Talos did not answer in time';

export function isTalosContainer(name: string): boolean {
  return CONTROL_PLANE.includes(name);
}

/** About a dozen requests, and only two if the machine does not answer. */
export async function readMachineSigns(session: Session, machine: AskedMachine): Promise<MachineReport> {
  const { talos } = session;
  const { member, ask, now } = machine;
  const { address } = member;
  const answer = (await ask(() => tryRead(() => talos.machineStatus(address)))) ?? { trouble: NO_ANSWER };
  if (!('value' in answer)) {
    const waiting = await ask(() => talos.maintenanceStatus(address), PROBE);
    if (waiting?.stage === 'maintenance') return { signs: statusSigns(waiting), logs: [] };
    const { trouble } = answer;
    const logs = machine.failing.map((name) => ({ source: logOf(name, member), lines: [], trouble }));
    return { signs: [{ source: 'Talos', rank: 'state', text: trouble }], logs };
  }
  const [services = [], statuses = [], ofControlPlane] = await Promise.all([
    ask(() => talos.services(address)),
    ask(() => talos.specs(address, 'staticpodstatuses')),
    member.role === 'controlplane' ? failingOnControlPlane(session, machine) : [],
  ]);
  const broken = services.filter(isFailing);
  const reported = statuses.flatMap((status) => failingContainers(status, now));
  const runtimeLog = ofControlPlane.length > 0 ? await ask(() => talos.logs(address, 'cri')) : undefined;
  const logged = exitsInRuntimeLog(runtimeLog ?? [], now).filter(({ name }) => isTalosContainer(name));
  const containers = [...new Map([...reported, ...logged].map((one) => [one.name, one])).values()];
  const failing = new Set([
    ...machine.failing,
    ...broken.map(({ name }) => name).filter((name) => SERVICES.includes(name)),
    ...ofControlPlane,
    ...containers.flatMap((one) => (hasRun(one) && isTalosContainer(one.name) ? one.name : [])),
  ]);
  // An etcd that answers may still be why all else is slow.
  const names = new Set(['kernel', CONTROLLERS, ...(member.role === 'controlplane' ? ['etcd'] : []), ...failing]);
  // It downloads the image of a service.
  if (broken.some(({ state }) => state === 'Preparing' || state === 'Failed')) names.add('machined');
  const lacksEtcd = failing.has('etcd') && !services.some(({ name }) => name === 'etcd');
  const more = await fewAtOnce(
    [
      ...[...names].map((name) => () => readLog(session, machine, name, failing.has(name))),
      ...[volumeSigns, diagnosticSigns, memorySigns, ...(lacksEtcd ? [membershipSigns] : [])].map(
        (read) => async () => ({ signs: (await ask(() => read(session, address))) ?? [], logs: [] }),
      ),
    ],
    (read): Promise<MachineReport> => read(),
  );
  const signs: RawSign[] = [
    ...containers.map((one): RawSign => ({
      source: 'static pod',
      rank: 'machine',
      ...describeContainer(one.name, one),
    })),
    ...more.flatMap((one) => one.signs),
    ...broken.map(({ name, state, event, secondsAgo }): RawSign => {
      const text = `${name} is ${state}${event && `: ${event}`}`;
      return { source: 'Talos service', rank: 'service', at: now - 1000 * secondsAgo, text };
    }),
    ...statusSigns(answer.value),
  ];
  return { signs, logs: more.flatMap((one) => one.logs) };
}

function isFailing({ state, isUnhealthy }: TalosService): boolean {
  return state === 'Running' ? isUnhealthy : !['Finished', 'Skipped'].includes(state);
}

/** An API server that fails with etcd is not at fault. Talos lets a request to a broken etcd wait, so it has a short timeout. */
async function failingOnControlPlane({ talos, apiServers }: Session, { member, ask }: AskedMachine): Promise<string[]> {
  const [etcd, notReady] = await Promise.all([
    ask(() => talos.etcdStatus(member.address), PROBE),
    ask(() => apiServers.notReady(member.address).then((why) => why ?? false), PROBE),
  ]);
  if (etcd?.errors !== '' || etcd.learner) return ['etcd'];
  return notReady === false ? [] : ['kube-apiserver'];
}

function statusSigns({ stage, unmet }: MachineStatus): RawSign[] {
  const parts = [...(stage === 'running' ? [] : [`stage: ${stage}`]), ...unmet];
  return parts.length === 0 ? [] : [{ source: 'Talos', rank: 'state', text: parts.join('; ') }];
}

function logOf(name: string, member: Member): string {
  return isTalosContainer(name) ? `kube-system/${name}-${member.name}:${name}` : name;
}

async function readLog(
  { talos }: Session,
  { member, ask, now }: AskedMachine,
  name: string,
  isFailing: boolean,
): Promise<MachineReport> {
  const source = logOf(name, member);
  const read = (await ask(() => tryRead(() => talos.logs(member.address, source)))) ?? { trouble: NO_ANSWER };
  if (!('value' in read)) return { signs: [], logs: isFailing ? [{ source, lines: [], trouble: read.trouble }] : [] };
  const lines = read.value.filter((line) => line.trim() !== '');
  const rank = name === 'etcd' || isTalosContainer(name) ? 'program' : 'service';
  const signs = signsInLog(lines, MIXED[name] ?? { source: name, rank, countsEachError: isFailing }, now);
  const end = { source, lines: name in MIXED ? abnormalLines(lines) : lines };
  return { signs, logs: isFailing || signs.length > 0 ? [end] : [] };
}

async function volumeSigns({ talos }: Session, address: string): Promise<RawSign[]> {
  return (await talos.volumes(address))
    .filter(({ phase, error, unmounted }) => phase === 'failed' || error || unmounted)
    .map(({ id, phase, error, unmounted }) => ({
      source: 'Talos volume',
      rank: 'machine',
      text: [`${id} is ${unmounted ? 'not mounted' : phase}`, error].filter(Boolean).join(': '),
    }));
}

async function diagnosticSigns({ talos }: Session, address: string): Promise<RawSign[]> {
  const found = (await talos.specs(address, 'diagnostics')) as { message?: string; details?: string[] | null }[];
  return found.map(({ message, details }) => ({
    source: 'Talos diagnostic',
    rank: 'program',
    text: [message, ...(details ?? [])].join('; '),
  }));
}

async function memorySigns({ talos }: Session, address: string): Promise<RawSign[]> {
  const text = await talos.readFile(address, '/proc/meminfo');
  const bytesOf = (name: string): number => KIB * Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(text)?.[1]);
  const [total, available] = [bytesOf('MemTotal'), bytesOf('MemAvailable')];
  const left = `The machine has ${gib(available)} of memory available, of ${gib(total)}.`;
  return available < SHORT_OF_MEMORY * total ? [{ source: 'kernel', rank: 'machine', text: left }] : [];
}

/** Talos 1.15 lists the service only once it starts it. */
async function membershipSigns({ talos }: Session, address: string): Promise<RawSign[]> {
  const { reported } = await readEtcdState(talos, address);
  return [{ source: 'Talos service', rank: 'service', text: `etcd is ${reported}` }];
}
