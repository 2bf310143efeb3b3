import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { whyRefused } from '@prox-ops/operations/vmOptions/refusedOptions';
import type { Project } from '../../engine/project/project';
import { isSetByProxOps } from '@prox-ops/operations/talosForm/valueChanges';
import { differenceLines } from '../../show/differences';
import type { Adoption } from './adopt';
import type { Deviation } from './findings';

type Shown = Pick<Adoption, 'findings' | 'nodes' | 'differences' | 'hasVms'>;

type Difference = Adoption['differences'][number];

/** The stack file has every other tag of a VM. */
function losesTag({ of, setting, live, vanishes }: Difference): boolean {
  return of === 'vm' && setting.startsWith('tags.') && live !== undefined && !vanishes;
}

function tagText({ node, setting }: Difference): string {
  const tag = setting.slice('tags.'.length);
  return `The first \`up\` removes the tag ${tag} from ${node}, because prox-ops gives that tag its own meaning. If you need it, add another one to \`tags\`.`;
}

function asFinding(difference: Difference): Deviation {
  const { node, of, setting, live = '(none)', next = '(none)', vanishes, toKeep } = difference;
  const what = `${node} ${of === 'configuration' ? 'machine configuration ' : ''}${setting}`;
  if (losesTag(difference))
    return { what, live, program: next, settle: 'use another tag', message: tagText(difference) };
  if (!vanishes) {
    const message = `The first rollout changes ${setting} of ${node} from ${live} to ${next}.`;
    return { what, live, program: next, settle: 'nothing to do: it changes when the node is replaced', message };
  }
  const settle = toKeep === undefined ? 'the stack file has no key for it' : `to keep it, ${toKeep}`;
  const remedy =
    toKeep === undefined ? (whyRefused(setting, live) ?? 'The stack file has no key for it.') : `To keep it, ${toKeep}`;
  return { what, live, program: next, settle, message: `${node} would lose ${setting} (${live}). ${remedy}` };
}

export function allDifferences({ findings, differences }: Shown): Deviation[] {
  return [...findings.differences, ...differences.map(asFinding)];
}

/** @param written empty after a dry run. The caller then prints the stack file, whose lines must stay whole. */
export function adoptionText({ stackFile }: Pick<Project, 'stackFile'>, adoption: Shown, written: string[]): string {
  const { findings, nodes, differences, hasVms } = adoption;
  const lines = [`${counted(nodes.length, 'node')} can be adopted without a restart or any other change.`];
  const ofVms = differences.filter(({ of, vanishes }) => of === 'vm' && !vanishes);
  const options = [...new Set(ofVms.map(({ setting }) => setting.replace(/\..*/, '')))].sort();
  if (options.length > 0)
    lines.push(`A new VM for a node would differ in ${named(options, Infinity)}. The plan shows the values first.`);
  const ofTalos = differences.filter(
    (one) => one.of === 'configuration' && !one.vanishes && !isSetByProxOps({ name: one.setting, live: one.live }),
  );
  if (ofTalos.length > 0)
    lines.push('', 'The stack file adds these settings, so the plan will ask about them:', ...differenceLines(ofTalos));
  const lost = Map.groupBy(
    differences.filter(({ vanishes }) => vanishes),
    ({ setting, live, toKeep }) => JSON.stringify([setting, live, toKeep]),
  );
  if (lost.size > 0) lines.push('', 'The stack file lacks these settings. Each blocks a replacement of its node:');
  for (const same of lost.values())
    lines.push(`  ✗ ${asFinding({ ...same[0]!, node: named(same.map(({ node }) => node)) }).message}`);
  for (const same of Map.groupBy(differences.filter(losesTag), ({ setting }) => setting).values())
    lines.push('', `  ! ${tagText({ ...same[0]!, node: named(same.map(({ node }) => node)) })}`);
  for (const { message } of findings.differences) lines.push('', `  ! ${message}`);
  const effect = hasVms ? 'creates the VM templates' : 'completes the state';
  if (written.length === 0) lines.push('', `Nothing was written. ${stackFile} would be:`);
  else
    lines.push(
      '',
      `Written: ${written.join(', ')}.`,
      `The next command ${effect} and changes no machine: ${proxOps('up')}`,
    );
  return `${lines.join('\n')}\n`;
}
