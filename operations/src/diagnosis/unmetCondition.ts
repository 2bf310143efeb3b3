import { randomBytes } from 'node:crypto';
import type { Pod } from '../clients/kubernetesObjects.js';
import { parseArp } from '../clients/neighbours.js';
import type { Talos } from '../clients/talos.js';
import type { ClusterView } from '../cluster/view.js';
import { messageOf } from '../runtime/errors.js';
import { OUTSIDE_KINDS, type OutsideKind } from '../runtime/findings/causeKinds.js';
import { tryRead, valueOf } from '../runtime/read.js';
import { named } from '../runtime/words.js';
import { containersOf } from '../workloads/podState.js';

/* Why a machine answers, but does not finish its boot. Talos names only the symptom, such as "kubelet not running". */

export interface UnmetCondition {
  kind: OutsideKind | 'no such image' | 'service crashes' | 'waits for disk';
  /** A sentence about "the machine". */
  message: string;
  /** A sentence with the keys of the stack file that may be wrong. */
  advice: string;
}

/** Whether the machine waits for something outside it, so that neither its VM nor its release is at fault. */
export function isOutside(condition: UnmetCondition | undefined): condition is UnmetCondition & { kind: OutsideKind } {
  return OUTSIDE_KINDS.some((kind) => kind === condition?.kind);
}

interface Machine {
  talos: Pick<Talos, 'machineStatus' | 'clock' | 'logs' | 'readFile' | 'serviceState' | 'specs'>;
  address: string;
}

interface Known {
  /** Of its status, if the caller has read that. */
  unmet?: readonly string[];
  /** The status of its system pods. Absent in a first build, where no container has had its image before. */
  pods?: () => Promise<Pod['status'][]>;
}

/** The status of the pods that a node needs. Without the Kubernetes API, only the static ones matter, and Talos has their status. */
export async function readSystemPods(
  view: ClusterView,
  node: { name: string; address: string },
  hasApi: boolean,
): Promise<Pod['status'][]> {
  if (!hasApi) return view.session.talos.specs(node.address, 'staticpodstatuses');
  return (await view.pods())
    .filter(({ metadata, spec }) => spec?.nodeName === node.name && metadata.namespace === 'kube-system')
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node'))
    .map(({ status }) => status);
}

const LONGEST_QUOTE = 200;
/** Seconds after its start in which a machine gets the time from a server that answers. */
const SYNCS_WITHIN = 120;
/** In the logs of Talos and of the kubelet, which escapes its quotes. */
const FAILED_PULL = /failed to pull (?:and unpack )?image \\*"([^"\\]+)/;
/** A lookup that gets no answer may outlast the timeout of talosctl. */
const MAY_BE_LOOKUP = /lookup |no answer within/;

/**
 * Undefined if the machine shows no cause, or does not answer. Only what it waits for counts: a dead name server does not explain
 * an etcd that crashes. Changes nothing, and never throws.
 */
export async function readUnmetCondition(
  talos: Machine['talos'],
  address: string,
  { unmet, pods }: Known = {},
): Promise<UnmetCondition | undefined> {
  const machine = { talos, address };
  const all = unmet ?? (await answerTo(() => talos.machineStatus(address)))?.unmet ?? [];
  const lacks = (pattern: RegExp): boolean => all.some((one) => pattern.test(one));
  if (lacks(/^time:/)) return answerTo(() => withoutTime(machine));
  const stopped = ['kubelet', 'etcd'].filter((name) => lacks(new RegExp(`^services:.*${name} not running`)));
  const questions = [
    ...stopped.map((name) => crashOf(machine, name)),
    ...(stopped.length > 0 ? [pullOfService(machine, stopped), awaitedDisk(machine)] : []),
    ...(lacks(/^(nodeReady|staticPods):/) ? [pullOfPod(machine, pods)] : []),
  ];
  return (await Promise.all(questions.map((one) => answerTo(() => one)))).find((one) => one !== undefined);
}

/** A question without an answer shows no cause. */
async function answerTo<T>(ask: () => Promise<T>): Promise<T | undefined> {
  return valueOf(await tryRead(ask));
}

/**
 * Every machine lacks the time for the first seconds of its boot, so its time server is asked. An answer proves little: that request
 * is plain NTP to the first configured server, while the machine may use NTS, or the servers of DHCP.
 */
async function withoutTime(machine: Machine): Promise<UnmetCondition | undefined> {
  const { talos, address } = machine;
  const error = await talos.clock(address).then(() => undefined, messageOf);
  const hasWaited = async (): Promise<boolean> =>
    parseFloat(await talos.readFile(address, '/proc/uptime')) > SYNCS_WITHIN;
  if (error === undefined && !(await hasWaited())) return undefined;
  const fault = await networkFault(machine, error ?? '');
  if (fault) return fault;
  const specs = await specsOf(machine, 'timeservers');
  const [servers, usesNts] = [serversIn(specs, 'timeServers'), specs.some(({ useNTS }) => useNTS === true)];
  const reason = error === undefined ? `the time is not synced${usesNts ? ' with NTS' : ''}` : reasonIn(error);
  const protocols = `NTP (UDP port 123)${usesNts ? ' and NTS (TCP port 4460)' : ''}`;
  return {
    kind: 'no time',
    message: `No time server answers the machine (${servers}: ${reason}).`,
    advice: `Check ${withNames('cluster.timeServers', error ?? '')}, and that cluster.gateway lets ${protocols} through.`,
  };
}

/* A log also has the pulls that succeeded later. So it only says why something waits for its image now. */

/** Talos pulls the image of a service while it prepares that. From 1.15 on, it lists etcd only afterwards. */
async function pullOfService(machine: Machine, stopped: string[]): Promise<UnmetCondition | undefined> {
  const { talos, address } = machine;
  const states = await Promise.all(stopped.map((name) => answerTo(() => talos.serviceState(address, name))));
  if (!states.some((state) => state === undefined || /^Preparing|\bpull/.test(state))) return undefined;
  const line = (await talos.logs(address, 'machined')).findLast((one) => FAILED_PULL.test(one));
  return line === undefined ? undefined : failedPull(machine, line);
}

/** An application's image keeps no node from working. */
async function pullOfPod(machine: Machine, pods: Known['pods']): Promise<UnmetCondition | undefined> {
  const lines = await machine.talos.logs(machine.address, 'kubelet');
  const line = lines.findLast((one) => FAILED_PULL.test(one) && one.includes('kube-system'));
  if (line === undefined) return undefined;
  const waitsForImage = (status: Pod['status']): boolean =>
    containersOf({ metadata: { name: '' }, ...(status && { status }) }).some(({ state }) =>
      /^(ImagePullBackOff|ErrImagePull)$/.test(state?.waiting?.reason ?? ''),
    );
  return !pods || (await pods()).some(waitsForImage) ? failedPull(machine, line) : undefined;
}

/** @param line of a log, which has the images and mirrors that the machine really uses. */
async function failedPull(machine: Machine, line: string): Promise<UnmetCondition> {
  const message = `The machine has failed to pull ${FAILED_PULL.exec(line)?.[1]} from its registry (${reasonIn(line)}).`;
  if (line.includes('not found'))
    return {
      kind: 'no such image',
      message,
      advice: 'Check the versions in prox-ops:releases, and talos.registryMirrors.',
    };
  const advice = `Check ${withNames('talos.registryMirrors', line)}, and that cluster.gateway lets the machine reach the registry.`;
  return (await networkFault(machine, line)) ?? { kind: 'no registry', message, advice };
}

/** What lies behind the failure of a request. Without its gateway, a machine may reach no name server either. */
async function networkFault(machine: Machine, error: string): Promise<UnmetCondition | undefined> {
  const gateway = await answerTo(() => deadGateway(machine));
  if (gateway !== undefined) {
    const message = `The gateway ${gateway} does not answer the machine.`;
    return { kind: 'no gateway', message, advice: 'Check cluster.gateway.' };
  }
  if (!MAY_BE_LOOKUP.test(error) || !MAY_BE_LOOKUP.test((await lookupError(machine)) ?? '')) return undefined;
  return {
    kind: 'no name server',
    message: `No name server answers the machine (${serversIn(await specsOf(machine, 'resolvers'), 'dnsServers')}).`,
    advice: 'Check cluster.nameservers, and that cluster.gateway lets DNS through.',
  };
}

async function deadGateway({ talos, address }: Machine): Promise<string | undefined> {
  const [routes, arp] = await Promise.all([talos.specs(address, 'routes'), talos.readFile(address, '/proc/net/arp')]);
  const table = parseArp(arp);
  const gateways = routes.filter(({ dst }) => !dst).map(({ gateway }) => String(gateway));
  return gateways.find((gateway) => table.has(gateway) && table.get(gateway) === undefined);
}

/**
 * Undefined if a name server answers. A request for the time is the only way to let a machine look up a name. No cache has
 * this name, and no name server knows it: one that says so has answered.
 */
export async function lookupError({ talos, address }: Machine): Promise<string | undefined> {
  const name = `prox-ops-${randomBytes(4).toString('hex')}.invalid`;
  const error = await talos.clock(address, name).then(() => undefined, messageOf);
  return error?.includes('no such host') ? undefined : error;
}

async function specsOf({ talos, address }: Machine, resource: string): Promise<Record<string, unknown>[]> {
  return (await answerTo(() => talos.specs(address, resource))) ?? [];
}

/** Those that the machine uses. They may come from DHCP or cloud-init. */
function serversIn(specs: Record<string, unknown>[], field: string): string {
  return named(specs.flatMap((spec) => (spec[field] ?? []) as string[])) || 'it does not say which';
}

async function crashOf({ talos, address }: Machine, service: string): Promise<UnmetCondition | undefined> {
  const state = await talos.serviceState(address, service);
  if (!state.includes('going to restart')) return undefined;
  return {
    kind: 'service crashes',
    message: `The ${service} service ends after each start (${state.slice(-LONGEST_QUOTE)}).`,
    advice: `If it has never run with these settings, check ${service === 'kubelet' ? 'talos.kubelet and talos.patches' : 'talos.patches'}.`,
  };
}

async function awaitedDisk({ talos, address }: Machine): Promise<UnmetCondition | undefined> {
  const state = await talos.serviceState(address, 'cri');
  if (!/^Waiting.*\bvolume/.test(state)) return undefined;
  return {
    kind: 'waits for disk',
    message: `Talos still waits for its system disk (${state.slice(-LONGEST_QUOTE)}).`,
    advice:
      'On some hosts, it hangs with the controller virtio-scsi-single. If it stays like that, set proxmox.vm.scsiHardware: virtio-scsi-pci.',
  };
}

/** A name server may answer, and still not know the name. */
function withNames(key: string, error: string): string {
  return error.includes('lookup ') ? `${key} and cluster.nameservers` : key;
}

/** Go puts the reason of an error after all that it was doing. */
export function reasonIn(error: string): string {
  const reason = /\b(dial tcp|lookup|x509:|tls:|http: server|unexpected status)[^"\\]*/.exec(error)?.[0];
  return (reason ?? error.replace(/.*: /s, '').replace(/\\*".*/s, '')).slice(0, LONGEST_QUOTE);
}
