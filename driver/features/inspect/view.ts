import { partition } from 'es-toolkit/array/partition';
import type { PredictedOutage } from '@prox-ops/operations/preflight/costs';
import type { NodeStorage } from '@prox-ops/operations/preflight/rules/storage/nodeStorage';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { counted } from '@prox-ops/operations/runtime/words';
import { printable } from '../../run/format';
import { wrapped } from '../../../tools/print';
import type { Inspection, Outlook } from './inspect';
import { byCause, grouped, sharedWayLines, type ShownFinding } from '../../run/findingGroups';
import { findingLines } from '../../show/findings';

/** Longer lines are hard to read, also in a wide terminal. */
const WIDEST = 110;

const WAYS = {
  both: 'In place and in a replacement:',
  inPlace: 'Only in place:',
  replacement: 'Only in a replacement:',
};

const SAFE: Partial<Record<NodeStorage['fate'], string>> = {
  stays: 'stays on a data disk',
  moved: 'is moved to other nodes first',
  rebuilt: 'is copied again from other nodes, if they have it',
};

/** The report for a person. The result comes last, where a terminal shows it. */
export function inspectionText(context: string, found: Inspection): string {
  const none = isIncomplete(found) ? 'None found, but see NOT CHECKED.' : 'None found.';
  const outages = outageLines(found.outages);
  const gaps = found.notChecked.map(({ what, why, essential }) => `${essential ? '?' : '-'} ${what}: ${why}.`);
  const lines = [
    ...heading(context, found),
    ...section('BLOCKERS', orElse(blockerLines(found), none)),
    ...section('DATA AT RISK', dataLines(found, none)),
    ...section('APPLICATIONS THAT WOULD BE DOWN (in place and in a replacement)', orElse(outages, none)),
    ...section('WARNINGS', byWay(found, 'warnings')),
    ...section(
      'WHAT ADOPT WOULD REFUSE',
      found.adoptionProblems.map((problem) => `✗ ${problem}`),
    ),
    ...section('NOT CHECKED', gaps),
    ...section('RESULT', result(found)),
  ];
  const width = process.stdout.isTTY ? Math.min(process.stdout.columns || 80, WIDEST) : Infinity;
  return lines.map((line) => wrapped(printable(line), width)).join('\n');
}

function heading(context: string, { nodes, target }: Inspection): string[] {
  const withRole = (role: string): number => nodes.filter((node) => node.role === role).length;
  const releases = (part: 'talos' | 'kubernetes'): string =>
    [...new Set(nodes.map((node) => node[part] || 'unknown'))].join(' and ') +
    (target[part] === undefined ? '' : ` -> ${target[part]}`);
  const size = `${counted(withRole('controlplane'), 'control plane')}, ${counted(withRole('worker'), 'worker')}`;
  return [
    `${context}: ${size}, Talos ${releases('talos')}, Kubernetes ${releases('kubernetes')}`,
    '',
    'An upgrade drains one node at a time, and changes it in one of two ways:',
    '- In place: the machine reboots into the new release, and keeps all its disks.',
    '- Replacement: the node gets a new VM. Its system disk is deleted, and its data disks are kept.',
  ];
}

function section(title: string, lines: string[]): string[] {
  return lines.length > 0 ? ['', ...under(title, lines)] : [];
}

function orElse(lines: string[], none: string): string[] {
  return lines.length > 0 ? lines : [none];
}

function under(title: string, lines: string[]): string[] {
  return lines.length > 0 ? [title, ...indented(lines)] : [];
}

function indented(lines: string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

/** Losses and downtime have their own sections. */
function shared(findings: Finding[]): ShownFinding[] {
  return byCause(findings.filter(({ effect }) => effect === undefined));
}

function byWay(
  found: Inspection,
  list: 'blockers' | 'warnings',
  moreOfBoth: string[] = [],
  moreOfReplacement: string[] = [],
): string[] {
  const [inPlace, replacement] = [found.inPlace[list], found.replacement[list]];
  const lines = (own: Finding[], others: Finding[], inBoth: boolean): string[] => {
    const keys = new Set(others.map((one) => one.message));
    const found = shared(own.filter((one) => keys.has(one.message) === inBoth));
    // The section indents them.
    return found.flatMap(findingLines).map((line) => line.slice(2));
  };
  return [
    ...under(WAYS.both, [...lines(inPlace, replacement, true), ...moreOfBoth]),
    ...under(WAYS.inPlace, lines(inPlace, replacement, false)),
    ...under(WAYS.replacement, [...lines(replacement, inPlace, false), ...moreOfReplacement]),
  ];
}

function blockerLines(found: Inspection): string[] {
  const volumes = lostVolumes(found.replacement);
  const losses = `✗ ${counted(volumes, 'volume')} would be lost: see DATA AT RISK.`;
  const workloads = found.emptyDirs.length;
  const ofDrain = `✗ ${counted(workloads, 'workload')} would lose data: see DATA AT RISK.`;
  return byWay(found, 'blockers', workloads > 0 ? [ofDrain] : [], volumes > 0 ? [losses] : []);
}

function lostVolumes({ lost }: Outlook): number {
  return new Set(lost.filter(({ dispensable }) => dispensable === undefined).map(({ name }) => name)).size;
}

function dataLines({ emptyDirs, replacement }: Inspection, none: string): string[] {
  const ofDrain = explained(
    emptyDirs.map(({ workload }) => `✗ ${workload}`),
    'A drain deletes emptyDir volumes, and these hold data.',
    'Give the workload a PersistentVolumeClaim, or add emptyDir:NAMESPACE/WORKLOAD to rollout.expendableVolumes.',
  );
  const lost = lossLines(replacement);
  return [
    ...under(WAYS.both, orElse(ofDrain, none)),
    ...(lost.length > 0
      ? under('Only in a replacement (an upgrade in place keeps this data):', lost)
      : under(WAYS.replacement, [none])),
    ...under('What a replacement does with other volumes:', keptLines(replacement)),
  ];
}

function explained(items: string[], ...explanation: string[]): string[] {
  return items.length > 0 ? [...items, ...indented(explanation)] : [];
}

/** Each volume once. A reason and a way out follow all volumes that they are for. */
function lossLines({ lost }: Outlook): string[] {
  const sorted = lost.toSorted((a, b) => Number(a.dispensable !== undefined) - Number(b.dispensable !== undefined));
  const findings = sorted.map((copy): typeof copy & ShownFinding =>
    copy.dispensable === undefined
      ? { ...copy, severity: 'blocker' }
      : { ...copy, severity: 'warning', next: person(sentence(copy.dispensable)) },
  );
  return grouped(findings).flatMap((copies) => {
    const volumes = [...Map.groupBy(copies, ({ name }) => name)].map(([name, same]) => {
      const { usedBy, why, dispensable } = same[0]!;
      const users = usedBy.length > 0 ? `used by ${usedBy.join(', ')}` : 'which no pod uses now';
      const others = [...new Set(same.map(({ node }) => node))].slice(1);
      return {
        title: `${dispensable === undefined ? '✗' : '!'} ${name}, ${users}`,
        reason: `${sentence(why)}${others.length > 0 ? ` The same applies to ${others.join(', ')}.` : ''}`,
      };
    });
    const lines = [...Map.groupBy(volumes, ({ reason }) => reason)].flatMap(([reason, same]) => [
      ...same.map(({ title }) => title),
      ...indented([reason]),
    ]);
    return [...lines, ...sharedWayLines(copies)];
  });
}

function keptLines({ storage }: Outlook): string[] {
  const all = Object.entries(storage).flatMap(([node, systems]) =>
    systems.flatMap(({ system, fate }) => (SAFE[fate] ? [{ node, system, fate }] : [])),
  );
  return [...Map.groupBy(all, ({ system, fate }) => `${system} ${fate}`).values()].map((same) => {
    const { system, fate } = same[0]!;
    return `- The data of ${system} on ${same.map(({ node }) => node).join(', ')} ${SAFE[fate]}.`;
  });
}

function outageLines(outages: PredictedOutage[]): string[] {
  const [long, brief] = partition(outages, ({ until }) => until === 'the node is back');
  const names = (same: PredictedOutage[]): string => same.map(({ workload }) => workload).join(', ');
  return [
    ...[...Map.groupBy(long, ({ node }) => node)].flatMap(([node, here]) =>
      under(
        `Until ${node} is back, because no other node can run them:`,
        [...Map.groupBy(here, ({ cause }) => cause)].map(
          ([cause, same]) => `! ${names(same)}${cause ? ` (${cause})` : ''}`,
        ),
      ),
    ),
    ...under(
      'Briefly, until their pod has started on another node:',
      [...Map.groupBy(brief, ({ node }) => node)].map(([node, same]) => `- from ${node}: ${names(same)}`),
    ),
  ];
}

function isIncomplete({ notChecked }: Inspection): boolean {
  return notChecked.some(({ essential }) => essential);
}

function result(found: Inspection): string[] {
  const verdict = (outlook: Outlook): string => {
    const blockers = shared(outlook.blockers).length + lostVolumes(outlook) + found.emptyDirs.length;
    if (blockers > 0) return `blocked by ${counted(blockers, 'problem')}.`;
    return isIncomplete(found) ? 'not known, because the checks marked with ? could not run.' : 'nothing blocks it.';
  };
  const refusals = found.adoptionProblems.length;
  return [
    `In place:    ${verdict(found.inPlace)}`,
    `Replacement: ${verdict(found.replacement)}`,
    ...(refusals > 0 ? [`Adoption:    blocked by ${counted(refusals, 'problem')}.`] : []),
    'Nothing was changed. The commands and settings of prox-ops above need an adopted cluster.',
    'To see what that would take: npx prox-ops adopt --dry-run',
  ];
}

function sentence(text: string): string {
  // Names keep their case.
  const start = text.replace(/^(its?|the|no|a|only|this|all)\b/, (word) => word[0]!.toUpperCase() + word.slice(1));
  return start.endsWith('.') ? start : `${start}.`;
}
