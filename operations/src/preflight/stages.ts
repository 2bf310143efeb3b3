import type { Diagnosed } from '../diagnosis/cause.js';
import type { CauseKind } from '../runtime/findings/causeKinds.js';
import { causeFindings, hidesOthers, waitingChanges, type Intent } from '../diagnosis/gates.js';
import { distinctFindings, type Finding } from '../runtime/findings/finding.js';
import { decideLosses } from '../runtime/findings/loss.js';
import { valueOf } from '../runtime/read.js';
import { aboutHost, aboutVm, concerns } from '../runtime/findings/subject.js';
import { inSequence, person } from '../runtime/findings/ways.js';
import { findNamed } from '../systems/linstor/rules.js';
import { afterRescues, type RescueFacts } from './rescues.js';
import type { PreflightRule, RuleResult } from './rule.js';
import { CLUSTER_RULES } from './rules/rules.js';
import type { ClusterSnapshot } from './snapshot.js';

/** What only a caller with the state knows. */
export interface StateFacts {
  /** The ids of the VMs whose creation was interrupted. */
  interruptedVmIds: number[];
  /** The nodes whose replacement was interrupted before the last check of their old VM. */
  withOldVm?: string[];
  /** Adds to the advice of `last-copy` how the node can take its data disk to another host. */
  withWayToOtherHost: (findings: Finding[]) => Finding[];
}

interface DecisionFacts extends RescueFacts {
  snapshot: ClusterSnapshot | undefined;
  causes: Diagnosed[];
  intent: Intent;
  state: StateFacts | undefined;
}

type RuleStage = (result: RuleResult, facts: DecisionFacts) => Finding[];
/** @param results of each rule, after the stages for single rules. */
type Stage = (findings: Finding[], facts: DecisionFacts, results: RuleResult[]) => Finding[];

/** The way of a finding from its rule to the user, in order. Each comment is the scenario that needs the stage. */
const STAGES: { eachRule: RuleStage[]; together: Stage[] } = {
  eachRule: [
    // The VM of w1 has the last copy of a volume. No rule chooses the severity of that: only the owner can accept it, by name.
    ({ findings }, { intent }) => decideLosses(findings, intent.settings ?? {}),
    // A run was killed after it had stopped the VM of w1. A budget can no longer block that drain, and its steps guard its data.
    withoutEndedDrains,
    // A health check fails because a killed run has left w1 cordoned. If that blocked, no run could return w1 to service.
    afterRescues,
  ],
  together: [
    // A host is drained, so its nodes are off. Advice about their pods and replicas would mislead: the host must return first.
    onlyOverridingRules,
    // A rule about the whole cluster was asked for three nodes, and has found the same three times.
    distinctFindings,
    // A VM was renamed in Proxmox. A rule only sees a stranger with the node's id, but the comparison knows how to undo it.
    withManualCauses,
    // The VM of w1 was migrated, and its old host is off. The rule knows only that host, but the VM can stay where it runs.
    withWayToStay,
    // The VM of w2 is stopped. The gates decide that this blocks the drain of w1, but not a new VM for w2.
    withCauses,
    // The host of w1 is offline, so its storage and its template seem to be gone, too. Only the host needs a repair.
    onlyOverridingCauses,
    // w1 is broken and goes first, so w2 seems to have the last copy of their volume. Accepting that loss would be wrong.
    withoutDoubtfulCopies,
    // The run replaces w1, whose VM is stopped, so the gates give no advice. But LINSTOR moves its replicas only while it runs.
    withWayToSatellite,
    // w1 gets another host, and its data disk has a last copy. The rule does not know that the VM could take that disk along.
    (findings, { state }) => state?.withWayToOtherHost(findings) ?? findings,
    // A killed run has left a VM with the id of w1. That VM has its own finding, and "the id is in use" would only confuse.
    withoutInterruptedVms,
    // People read the first lines. So blockers come first, and then the warnings about data and pods.
    (findings) => findings.toSorted((a, b) => rankOf(b) - rankOf(a)),
  ],
};

/** The findings that the user sees, from those of the rules and the causes of the diagnosis. */
export function decideFindings(found: RuleResult[], facts: DecisionFacts): Finding[] {
  let results = found;
  for (const stage of STAGES.eachRule)
    results = results.map((result) => ({ ...result, findings: stage(result, facts) }));
  let findings = results.flatMap((result) => result.findings);
  for (const stage of STAGES.together) findings = stage(findings, facts, results);
  return findings;
}

function withoutEndedDrains({ rule, findings }: RuleResult, { pastDrain }: DecisionFacts): Finding[] {
  const isAboutDrain = CLUSTER_RULES.some((one) => one === rule) && rule.passedBy.includes('unfinished node');
  return isAboutDrain ? findings.filter((one) => !(isBlocker(one) && pastDrain.includes(one.node ?? ''))) : findings;
}

function onlyOverridingRules(findings: Finding[], _: DecisionFacts, results: RuleResult[]): Finding[] {
  const overriding = blockersOfRules(results, (rule) => rule.hidesOthers === true);
  return overriding.length > 0 ? overriding : findings;
}

/** The finding of a manual change takes the place, the code and the severity of the finding about its effect. */
function withManualCauses(findings: Finding[]): Finding[] {
  const changeBehind = ({ code, node, ways }: Finding): Finding | undefined =>
    ways || code === undefined ? undefined : findings.find((one) => one.node === node && one.refusedAs === code);
  const changes = findings.map(changeBehind);
  return findings.flatMap((one, index) => {
    const change = changes[index];
    if (change && one.code) return { ...change, code: one.code, severity: one.severity };
    return changes.includes(one) ? [] : one;
  });
}

function withWayToStay(findings: Finding[]): Finding[] {
  return findings.map((one) => {
    const migration = findings.find(({ node, difference }) => node === one.node && difference?.of === 'host');
    const home = migration?.difference?.wanted;
    if (one.code !== 'host-unavailable' || !migration || !home || !one.next || !concerns(one, aboutHost(home)))
      return one;
    const keep = migration.ways?.keep;
    const next = keep ? person(`${keep.text}\nOtherwise, ${home} must work again. ${one.next.text}`) : one.next;
    return { ...one, message: `${one.message} ${migration.message}`, next };
  });
}

function withCauses(findings: Finding[], { causes, intent }: DecisionFacts, results: RuleResult[]): Finding[] {
  return causeFindings(causes, { ...intent, needsAllNodes: doubtfulCopies(results, intent).length > 0 }, findings);
}

function onlyOverridingCauses(findings: Finding[]): Finding[] {
  if (!findings.some(hidesOthers)) return findings;
  // A cause of the whole cluster stays even as a warning, because its way out comes first.
  return findings.filter(
    (one) => hidesOthers(one) || (one.cause && one.cause.node === undefined && one.cause.layer !== 'storage'),
  );
}

function withoutDoubtfulCopies(findings: Finding[], { intent }: DecisionFacts, results: RuleResult[]): Finding[] {
  const [first] = waitingChanges(intent);
  if (!first || !findings.some(({ brokenNode }) => brokenNode === first.name)) return findings;
  const doubtful = doubtfulCopies(results, intent);
  return findings.filter((one) => !doubtful.includes(one));
}

/** The blockers about copies on later nodes, which may vanish when a broken first node works again. */
function doubtfulCopies(results: RuleResult[], intent: Intent): Finding[] {
  const [first] = waitingChanges(intent);
  return blockersOfRules(results, (rule) => rule.countsCopies === true).filter(
    ({ node = '' }) => node !== first?.name && !intent.settings?.goneNodes?.includes(node),
  );
}

const CAN_RUN_AGAIN: CauseKind[] = ['vm stopped', 'vm paused', 'vm hibernates'];

function withWayToSatellite(findings: Finding[], { causes, snapshot }: DecisionFacts): Finding[] {
  const offline = valueOf(snapshot?.linstor)?.nodes.filter(({ connection_status: status }) => status === 'OFFLINE');
  const stopped = causes.find(
    ({ cause, node = '' }) => CAN_RUN_AGAIN.includes(cause.kind) && findNamed(offline ?? [], node),
  );
  if (!stopped) return findings;
  const { message } = stopped;
  const inTheWay = causes.filter(({ cause, node }) => cause.kind === 'volume unavailable' && node === stopped.node);
  const cures = inTheWay.map(({ message: why, next: cure }) => ({ ...cure, text: `${why} ${cure.text}` }));
  const way = cures.length > 0 ? inSequence(...cures, stopped.next) : stopped.next;
  const next = { ...way, text: `${message} ${way.text}` };
  return findings.map((one) =>
    one.code === 'linstor-faulty' && one.cause?.kind === 'satellite offline' ? { ...one, next } : one,
  );
}

function withoutInterruptedVms(findings: Finding[], { state }: DecisionFacts): Finding[] {
  return findings.filter((one) => !state?.interruptedVmIds.some((vmId) => concerns(one, aboutVm(vmId))));
}

function blockersOfRules(results: RuleResult[], isChosen: (rule: PreflightRule) => boolean): Finding[] {
  return results.flatMap(({ rule, findings }) => (isChosen(rule) ? findings.filter(isBlocker) : []));
}

function isBlocker({ severity }: Finding): boolean {
  return severity === 'blocker';
}

function rankOf({ severity, topic }: Finding): number {
  return severity === 'blocker' ? 2 : ['pod', 'storage'].indexOf(topic);
}
