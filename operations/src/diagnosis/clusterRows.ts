import type { WayOut } from '../runtime/findings/finding.js';
import { type UnreadFact, valueOf } from '../runtime/read.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { FULL_ETCD } from '../runtime/findings/runbooks.js';
import { commandAfter, command, inSequence, onHost, person, withText } from '../runtime/findings/ways.js';
import { ended, named } from '../runtime/words.js';
import type { Diagnosed, CauseRow, RowDetails } from './cause.js';
import type { ClusterKind } from '../runtime/findings/causeKinds.js';
import { type DiagnosisFacts, guestOf, type NewerRelease, type UnknownVm } from './facts.js';
import { orReserving } from './otherAddress.js';
import { describeLostEtcd, describeLostQuorum } from './quorum.js';
import { IF_NOT } from './unknownCause.js';
import { describeSharedOutage, sharedText, unreachableGroups } from './sharedOutage.js';

export const MAKE_REACHABLE = 'Make it reachable from this machine, and try again.';
export const CORRECT_CREDENTIALS = 'Correct the credentials, and try again.';
export const RENEW_OWN_CERTIFICATE = 'pvecm updatecerts --force && systemctl restart pveproxy';
export const RENEW_ACME_CERTIFICATE = 'pvenode acme cert renew --force';

/** What each cause of the whole cluster says, and its way out. `causes` are those of the nodes. */
export const CLUSTER_ROWS: Record<ClusterKind, CauseRow<DiagnosisFacts & { causes: Diagnosed[] }>> = {
  'proxmox silent': withoutProxmox('does not answer', () =>
    person(`${MAKE_REACHABLE} If the host in proxmox.endpoint is down, set that key to another host.`),
  ),
  'token refused': withoutProxmox('refuses the credentials', () =>
    person(
      'Put a valid API token where the old one is: in the file stacks/STACK/proxmox-token of the private folder, in ' +
        'PROXMOX_VE_API_TOKEN, or in the secret prox-ops:proxmoxToken.',
    ),
  ),
  'certificate authority': withoutProxmox('has a certificate that is not trusted', () =>
    person('Set proxmox.certificate in the stack file to the text of /etc/pve/pve-root-ca.pem'),
  ),
  'certificate name': withoutProxmox('has a certificate for another name or address', ({ certificate }) => {
    if (certificate?.name === undefined)
      return person(`If the host has got another address or name, run there: ${RENEW_OWN_CERTIFICATE}`);
    const value = `https://${certificate.name}:8006`;
    return {
      text: `To use the name of its certificate, set proxmox.endpoint: ${value}`,
      edits: [{ key: 'proxmox.endpoint', value }],
    };
  }),
  'certificate time': withoutProxmox('has a certificate that is not valid now', () =>
    person(
      `Check the clock of this machine. To renew a certificate from ACME, run on that host: ${RENEW_ACME_CERTIFICATE}\n` +
        `To renew Proxmox's own: ${RENEW_OWN_CERTIFICATE}`,
    ),
  ),
  'no quorum': withoutQuorum('', () =>
    person('Start the other hosts. To see which are missing, run on a host: pvecm status'),
  ),
  'no third vote': withoutQuorum(' Of two hosts without a third vote, both must run.', ({ proxmox }) => {
    const hosts = valueOf(proxmox)?.hosts ?? [];
    const [own, other] = hosts.toSorted((left, right) => Number(right.online) - Number(left.online));
    const alone = onHost('work without it', own?.name ?? '', ['pvecm', 'expected', 1]);
    return person(`Switch ${other?.name} on. If it must stay off, make sure that it does not run.\n${alone.text}`);
  }),
  'clock wrong': {
    layer: 'talos',
    isDown: true,
    tell: (facts) => ({
      code: 'unreachable',
      object: 'the Talos API',
      message: `No node can be asked, because its certificate is not valid by the clock of this machine: ${ended(refusedForTime(facts) ?? '')}`,
      next: person(
        'Correct the date and time of this machine. If they are right, check that the nodes reach their time servers.',
      ),
    }),
  },
  'certificates expired': {
    layer: 'talos',
    isDown: true,
    tell: ({ expiredOn }) => ({
      code: 'unreachable',
      object: 'the client certificates',
      message: `The client certificates of this stack expired on ${expiredOn}.`,
      next: command('renew them', 'secrets', 'rotate'),
    }),
  },
  'state outdated': {
    layer: 'vm',
    tell: (facts) => describeOutdatedState(facts.newerReleases ?? [], facts.unknownVms),
  },
  'machines silent': { layer: 'host', tell: describeSharedOutage },
  'etcd quorum lost': { layer: 'etcd', isDown: true, tell: (about) => describeLostQuorum(about, about.causes) },
  'etcd lost': { layer: 'etcd', isDown: true, tell: (about) => describeLostEtcd(about, about.causes) },
  'etcd full': {
    layer: 'etcd',
    isDown: true,
    tell: (facts) => ({
      code: 'etcd-full',
      object: 'etcd',
      message: `Kubernetes refuses every change, because etcd has reached its quota. ${usageOf(facts)}`,
      next: makingRoom(facts, true),
    }),
  },
  'etcd nearly full': {
    layer: 'etcd',
    tell: (facts) => ({
      code: 'etcd-nearly-full',
      object: 'etcd',
      message: `Kubernetes will refuse every change once etcd reaches its quota of ${sizeText(quotaOf(facts))}. ${usageOf(facts)}`,
      next: makingRoom(facts, false),
    }),
  },
  'no leader': {
    layer: 'etcd',
    isDown: true,
    tell: () => ({
      code: 'etcd-member-unhealthy',
      object: 'etcd',
      message: 'etcd has no leader, although its members run.',
      next: person(`Check that the control planes reach each other on port 2380.\n${IF_NOT}`),
    }),
  },
  'api refuses': withoutApi('refuses the credentials', () => person(CORRECT_CREDENTIALS)),
  'api silent': withoutApi('does not answer', (facts) => {
    if (facts.nodes.some(({ etcd }) => valueOf(etcd))) return person(MAKE_REACHABLE);
    const shared = unreachableGroups(facts).map(sharedText).filter(Boolean).join('; ');
    return facts.nodes.some(({ member }) => member.role === 'controlplane' && guestOf(facts, member)?.running)
      ? orReserving(
          person(
            `Its VMs run, so check that this machine reaches their network${shared && ` (${shared})`}. If it does, look at their consoles, and restart those that hang.\n${IF_NOT}`,
          ),
          facts.nodes,
        )
      : commandAfter('Make the cluster reachable from this machine. If it is off, start it', 'start');
  }),
};

/** What talosctl says if it refuses the certificate of a machine for its dates. A machine that refuses ours says something else. */
export function refusedForTime({ nodes }: DiagnosisFacts): string | undefined {
  const troubles = nodes.map(({ machine }) => (machine?.machine === 'silent' ? machine.why : ''));
  return /x509: certificate has expired or is not yet valid[^"\n]*/.exec(troubles.join('\n'))?.[0];
}

export function describeOutdatedState(releases: NewerRelease[], unknown: UnknownVm[] = []): RowDetails {
  const alike = ({ of, found, recorded }: NewerRelease): string => `${of} ${found} instead of ${recorded}`;
  const differences = [...new Set(releases.map(alike))].map((text) => {
    const names = releases.filter((one) => alike(one) === text).map(({ node }) => node);
    return `${named(names)} ${names.length === 1 ? 'has' : 'have'} ${text}.`;
  });
  if (unknown.length > 0)
    differences.push(`It does not have ${named(unknown.map(({ name, vmId }) => `${name} (VM ${vmId})`))}.`);
  const restored =
    unknown.length > 0 ? '\nIf you have restored the VM of a node that was removed, stop that VM instead.' : '';
  return {
    code: 'stale-state',
    object: 'the state',
    message: `The state of this folder is older than the cluster. ${differences.join(' ')}`,
    next: person(`Use the folder that changed it. If this one takes its place: ${proxOps('catch-up')}${restored}`),
  };
}

function unreachable(system: string, what: string, { trouble }: UnreadFact, way: WayOut): RowDetails {
  const message = `The ${system} ${what}, so no node can be changed safely: ${ended(trouble)}`;
  return { code: 'unreachable', object: `the ${system}`, message, next: way };
}

function withoutProxmox(what: string, way: (why: UnreadFact) => WayOut): CauseRow<DiagnosisFacts> {
  const tell = ({ proxmox }: DiagnosisFacts): RowDetails =>
    unreachable('Proxmox API', what, proxmox as UnreadFact, way(proxmox as UnreadFact));
  return { layer: 'proxmox', tell };
}

function withoutApi(what: string, way: (facts: DiagnosisFacts) => WayOut): CauseRow<DiagnosisFacts> {
  const tell = (facts: DiagnosisFacts): RowDetails =>
    unreachable('Kubernetes API', what, facts.kubernetes as UnreadFact, way(facts));
  return { layer: 'kubernetes', isDown: true, tell };
}

function withoutQuorum(why: string, way: (facts: DiagnosisFacts) => WayOut): CauseRow<DiagnosisFacts> {
  return {
    layer: 'proxmox',
    tell: (facts) => ({
      code: 'proxmox-quorum-lost',
      object: 'the Proxmox cluster',
      message: `Proxmox would refuse every change, because its cluster has no quorum.${why}`,
      next: way(facts),
    }),
  };
}

const DEFAULT_QUOTA = 2 * 2 ** 30;
/** With more of the quota in use, a defragmentation frees too little. */
const WORTH_DEFRAGMENTING = 0.7;

export function quotaOf({ etcdQuota }: DiagnosisFacts): number {
  return etcdQuota ?? DEFAULT_QUOTA;
}

function largest({ nodes }: DiagnosisFacts, part: 'size' | 'used'): number {
  return Math.max(0, ...nodes.map(({ etcd }) => valueOf(etcd)?.[part] ?? 0));
}

/** In the units of talosctl. */
function sizeText(bytes: number): string {
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.round(bytes / 1e6)} MB`;
}

function usageOf(facts: DiagnosisFacts): string {
  return `Its database has ${sizeText(largest(facts, 'size'))}, of which ${sizeText(largest(facts, 'used'))} are in use.`;
}

/** A rollout needs to write its lease, so it can raise the quota only before etcd is full. */
function makingRoom(facts: DiagnosisFacts, hasAlarm: boolean): WayOut {
  const members = facts.nodes.filter(({ etcd }) => valueOf(etcd)).map(({ member }) => member);
  if (largest(facts, 'used') > WORTH_DEFRAGMENTING * quotaOf(facts))
    return person(
      `A defragmentation frees too little. Raise cluster.etcd.extraArgs.quota-backend-bytes on ${named(members.map(({ name }) => name))}: ${FULL_ETCD}`,
    );
  const talosctl = (purpose: string, address: string, ...words: string[]): WayOut => {
    const all = ['talosctl', '--nodes', address, 'etcd', ...words];
    return { text: `To ${purpose}: ${all.join(' ')}`, command: all };
  };
  const steps = [
    ...members.map(({ name, address }) => talosctl(`defragment it on ${name}`, address, 'defrag')),
    ...(hasAlarm ? [talosctl('end its alarm afterwards', members[0]?.address ?? '', 'alarm', 'disarm')] : []),
  ];
  return withText(
    inSequence(steps[0]!, ...steps.slice(1)),
    `If talosctl has no credentials: ${proxOps('talosconfig --merge')}`,
  );
}
