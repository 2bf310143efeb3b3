import { holds } from '@prox-ops/operations/clients/kubernetesObjects';
import { type Finding, findingsAbout, type Ways } from '@prox-ops/operations/runtime/findings/finding';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { concerns, aboutSetting } from '@prox-ops/operations/runtime/findings/subject';
import { lostSettingFindings } from '@prox-ops/operations/preflight/rules/proxmox/lostSettings';
import { type NodeEdit, placementFindings } from '@prox-ops/operations/preflight/rules/pods/placement';
import { type TalosCli, TalosError } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { withRetry } from '@prox-ops/operations/node/unlessDown';
import { onError } from '@prox-ops/operations/runtime/errors';
import { type NodePlan, planCluster } from '../../../config/plan';
import { differencesOfKind } from '../../../config/planner/differences';
import { topProperty } from '../../../config/planner/vmProperties';
import { connectKubernetes } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { schematicTextOf } from '../../engine/state/schematics';
import { nestedSecrets, type Plaintexts, withPlaintexts } from '../../engine/access/stackSecrets';
import { CONFIGURATION_TYPE, SCHEMATIC_TYPE } from '../../engine/state/state';
import { doing } from '../../run/activity';
import { secrets } from '../../run/secretFilter';
import { isEncrypted } from '../../stack/talosCheck';
import type { MachineDifference, PlannedNode, Plan } from '../rollPlan';
import { kubernetesIn, type RolloutContext } from '../rolloutContext';
import {
  appliedConfiguration,
  compareMachine,
  type Renewal,
  resizedDataDisks,
  type ComparisonSources,
  type MachineReading,
} from './compare';
import { ignoredArguments } from './kernelArguments';
import { renamedNics, type NicChange, type NicSources } from './nicNames';
import { differencesFromPeers } from './peers';
import { configurationsOf, NEW_SCHEMATIC } from './render';
import { hasProxmox } from '../../../config/nodes/metal';
import { unanswered } from '../unanswered';
import { talosIn } from '../../engine/access/clients';
import type { Sides } from '../drift/sides';
import { readImage } from './image';
import { changesSettings, isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

interface MachineReport {
  differences: MachineDifference[];
  findings: Finding[];
}

interface ReportSources extends ComparisonSources, NicSources {
  talos: NicSources['talos'] & Pick<TalosCli, 'readFile'>;
  nextConfiguration: (node: NodePlan) => Promise<string>;
}

const RENEWALS: Partial<Record<PlannedNode['action'], Renewal>> = {
  replace: 'vm',
  'roll back': 'vm',
  upgrade: 'image',
  kubernetes: 'configuration',
  apply: 'configuration',
  drain: 'configuration',
  reboot: 'configuration',
  restart: 'configuration',
};

/** How the machines of a plan change, and what they would lose. */
export function machineReport(stack: ReadableStack, plan: Plan, context: RolloutContext): Promise<MachineReport> {
  return doing('Comparing the machines with the stack file', async () => {
    const { differences, findings } = await compareAll(stack, plan, context);
    // A manual change that the rollout would lose is reported once, as that loss.
    const staying = plan.manualChanges.filter(
      (drift) => !findings.some((lost) => lost.node === drift.node && concerns(lost, drift)),
    );
    return { differences, findings: [...findings, ...staying] };
  });
}

async function compareAll(stack: ReadableStack, plan: Plan, context: RolloutContext): Promise<MachineReport> {
  const { config, token } = context;
  const live = kubernetesIn(context);
  const report: MachineReport = { differences: [], findings: [] };
  if ((!token && hasProxmox(config)) || !live) return report;
  const { nodes, lease } = live;
  let sources: ReportSources | undefined;
  const edits = new Map<string, NodeEdit>();
  // One at a time, because each starts several talosctl processes.
  for (const planned of planCluster(config).nodes) {
    const node = planned.name;
    const entries = plan.nodes.filter(({ name }) => name === node);
    const { action } = entries.find((one) => !changesSettings(one)) ?? entries[0] ?? {};
    const isConfigured = plan.remaining.some((one) => one.node === node && one.type === CONFIGURATION_TYPE);
    // Kubernetes notices only after a minute that a VM is off.
    const isOff = context.causes?.some(({ cause }) => cause.node === node && cause.layer === 'power') === true;
    const isReady = !isOff && nodes.some((one) => one.metadata.name === node && holds(one, 'Ready'));
    const isOut = lease?.inProgress.some((one) => one.node === node) === true;
    const gets = action ? RENEWALS[action] : isConfigured ? 'configuration' : undefined;
    const sides = context.machines?.sides.get(node);
    if (!gets) continue;
    sources ??= await sourcesOf(stack, plan, context);
    const [next, reading] = await Promise.all([
      appliedConfiguration(context.state, node) && sources.nextConfiguration(planned),
      readingOf(sources.talos, sides, gets, isReady),
    ]);
    const compared = compareMachine(sources, planned, { gets, next }, reading);
    if (compared.nodeEdit) edits.set(node, compared.nodeEdit);
    const isDrained = action !== undefined && action !== 'apply';
    // A node that is out of service must return, and a new configuration may be the cure for one that is not Ready.
    const mayBlock = !isOut && (isDrained || isReady);
    for (const size of action ? resizedDataDisks(context.state, planned) : [])
      if (!compared.vm.some(({ setting }) => setting === size.setting))
        report.differences.push({ node, of: 'vm', ...size });
    const waysOfDrift = (setting: string): Ways | undefined =>
      plan.manualChanges.find((drift) => drift.node === node && concerns(drift, aboutSetting(setting)))?.ways;
    for (const of of ['vm', 'image', 'configuration'] as const) {
      report.differences.push(...compared[of].map(({ setting, live, next }) => ({ node, of, setting, live, next })));
      const topic = of === 'vm' ? 'proxmox' : 'node';
      const lost = lostSettingFindings({ node, topic }, compared[of], nodes, stepSettings(config), waysOfDrift);
      report.findings.push(...lost.map((one): Finding => (mayBlock ? one : { ...one, severity: 'warning' })));
    }
    const renamed = sides && isReady ? await renamedNics(sources, sides, nicChange(entries, gets)) : [];
    const ignored = sides && isReady ? await argumentFindings(sources, sides, entries, next, reading) : [];
    report.findings.push(
      ...[...renamed, ...ignored].map((one): Finding => (isOut ? { ...one, severity: 'warning' } : one)),
    );
    const failure = reading.unread ?? reading.unreadVm;
    if (failure !== undefined && isReady && mayBlock)
      report.findings.push(...unanswered(context, node, 'which settings would be lost', failure));
    // The machine of a node that an earlier run has left out of service may be gone already.
    else if (reading.unread !== undefined && !isOut && !entries.some(isVmGone))
      report.findings.push(unread(node, reading.unread));
  }
  const added = plan.nodes.flatMap(({ name, action }) => (action === 'add' ? name : []));
  if (added.length > 0) {
    const plaintexts: Plaintexts = isEncrypted(config) ? await nestedSecrets(stack) : new Map<string, string>();
    const joined = context.state.joinedNodes().map(({ name }) => name);
    report.differences.push(
      ...differencesFromPeers(withPlaintexts(config, plaintexts), added, joined, [...plaintexts.values()]),
    );
  }
  report.findings.push(...placementFindings(edits, live));
  return secrets.clean(report);
}

/** @param entries the changes of one node. New settings come before its upgrade. */
async function argumentFindings(
  sources: ReportSources,
  sides: Sides,
  entries: PlannedNode[],
  next: string | undefined,
  { image, configuration: live }: MachineReading,
): Promise<Finding[]> {
  const configuration = entries.some(changesSettings) ? next : live;
  if (!entries.some(({ action }) => action === 'upgrade') || configuration === undefined || !image) return [];
  return withRetry(() => ignoredArguments(sources, sides, { configuration, imageHas: image.kernelArgs })).catch(
    onError([TalosError, UnexpectedOutput], ({ message }) =>
      unanswered(sources, sides.wanted.name, 'whether a kernel argument would be lost', message),
    ),
  );
}

function nicChange(entries: PlannedNode[], gets: Renewal): NicChange {
  const changed = entries
    .flatMap(({ differences }) => differencesOfKind(differences, 'vm'))
    .map(({ path }) => topProperty(path));
  return {
    image: gets === 'vm' ? 'disk' : gets === 'image' ? 'installer' : undefined,
    devices: gets === 'vm' || changed.includes('machine') || changed.includes('networkDevices'),
  };
}

/** No blocker: a replacement is the cure for a machine that is down. */
function unread(node: string, found: string): Finding {
  const next = person('If you changed it with talosctl, add these changes to the stack file first.');
  return findingsAbout('node').warning('configuration-unread', {
    node,
    object: 'machine configuration',
    message: `${node} would lose settings that were made outside of prox-ops, because its machine configuration could not be read (${found}).`,
    next,
  });
}

async function sourcesOf(
  stack: ReadableStack,
  { prepare }: Plan,
  { config, state, causes }: RolloutContext,
): Promise<ReportSources> {
  const talos = talosIn(stack, state);
  const plaintexts = await nestedSecrets(stack);
  const render = configurationsOf(stack, config, state, plaintexts);
  const nextConfiguration: ReportSources['nextConfiguration'] = ({ name, variant, installer }) => {
    const isNew = prepare.some((one) => one.type === SCHEMATIC_TYPE && one.name === `schematic-${variant}`);
    return render(name, isNew && installer === undefined ? { schematic: NEW_SCHEMATIC } : {});
  };
  const kubernetes: NicSources['kubernetes'] = () => connectKubernetes(stack, config);
  const schematicText: ComparisonSources['schematicText'] = (id) => schematicTextOf(state, id);
  const encrypted = [...plaintexts.values()];
  return { config, state, causes, talos, kubernetes, nextConfiguration, schematicText, encrypted };
}

/** Why the machine or the VM of a node was not read. */
interface UnreadParts {
  unread?: string | undefined;
  unreadVm?: string | undefined;
}

/**
 * What the comparison of the cluster has read of a node, and the contents of its image if it gets another one.
 * @param sides undefined for a node that has never joined. @param answers false for a machine that is known to be down.
 */
export async function readingOf(
  talos: Pick<TalosCli, 'specs'>,
  sides: Pick<Sides, 'live' | 'recorded'> | undefined,
  gets: Renewal,
  answers: boolean,
): Promise<MachineReading & UnreadParts> {
  if (!sides) return {};
  const { configuration, stored, image, options, mismatches = [], vmTrouble } = sides.live;
  // Another VM has its own findings.
  const ofVm = {
    options: mismatches.length === 0 ? options : undefined,
    unreadVm: gets === 'vm' && !options ? vmTrouble : undefined,
  };
  if (!answers) return { ...ofVm, unread: 'a node that is not Ready' };
  if (configuration === undefined && image && 'trouble' in image) return { ...ofVm, unread: image.trouble };
  const read = { ...ofVm, configuration, stored };
  if (gets === 'configuration') return read;
  return withRetry(() => readImage(talos, sides.recorded.node.address)).then(
    (contents) => ({ ...read, image: contents }),
    onError([TalosError, UnexpectedOutput], ({ message }) => ({ ...read, unread: message })),
  );
}
