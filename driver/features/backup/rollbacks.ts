import { isDeepStrictEqual } from 'node:util';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { z } from 'zod';
import type { StackConfig } from '../../../config/schema';
import { warn } from '../../../tools/print';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';
import { messageOf } from '../../run/exit';
import { overrideSlots, type StackPlace } from '../../stack/settings';
import { oppositeOf } from '../../../config/releases/slots';
import { readStackFile, slotEdits, writeIfValid } from '../../stack/stackFile';

/*
 * A rollback keeps a node on its release with a line in the stack file. A CI job or a pod throws that file away, and the next
 * run would give the node the bad release again. So such a run keeps the line next to the state, until the releases change.
 */

const shape = z.object({
  releases: z.unknown(),
  slots: z.record(z.string(), z.enum(['a', 'b'])),
  /** What a rollback has written into the inactive slot. */
  previous: z.object({ talos: z.string(), kubernetes: z.string() }).optional(),
});

type Note = z.infer<typeof shape>;

function noteOf(project: Project): StackNote<Note> {
  return new StackNote(project, 'rollbacks', shape);
}

function slotsIn(noted: Note | undefined, { releases }: StackConfig): Note['slots'] {
  return noted && isDeepStrictEqual(noted.releases, releases) ? noted.slots : {};
}

function isFree({ nodes }: StackConfig, node: string): boolean {
  return node in nodes && nodes[node]?.release === undefined;
}

function staysOn(node: string, slot: string): string {
  return `${node} stays on slot ${slot}: an earlier run rolled it back. To try again: ${proxOps(`rollback ${node} --clear`)}`;
}

/** Lets a preview see the rollbacks that the next rollout will keep. The stack file is not changed. */
export async function previewRollbacks(project: Project, stack: StackPlace, report = warn): Promise<void> {
  const noted = await noteOf(project).read();
  if (!noted) return;
  const config = await readStackFile(project.stackFile);
  const kept = Object.entries(slotsIn(noted, config)).filter(([node]) => isFree(config, node));
  for (const [node, slot] of kept) report(staysOn(node, slot));
  const releases = noted.previous && { releases: { [oppositeOf(config.releases.active)]: noted.previous } };
  const nodes = Object.fromEntries(kept.map(([node, slot]) => [node, { slot }]));
  if (kept.length > 0) overrideSlots(stack, { nodes, ...releases });
}

/**
 * Runs a rollout with the rollbacks of earlier temporary runs in its stack file.
 * @param act may save its rollbacks before its end.
 */
export async function withRollbacks<T>(
  project: Project,
  report: (message: string) => void,
  act: (save: () => Promise<void>) => Promise<T>,
  isTemporary: boolean,
): Promise<T> {
  const { stackFile } = project;
  const config = await readStackFile(stackFile);
  const { releases } = config;
  const noted = await noteOf(project).read();
  const slots = slotsIn(noted, config);
  const inactive = oppositeOf(releases.active);
  for (const [node, slot] of Object.entries(slots).filter(([name]) => isFree(config, name))) {
    const previous = noted?.previous ? slotEdits(inactive, noted.previous) : [];
    await writeIfValid(stackFile, [...previous, [['nodes', node, 'release'], slot]]);
    report(staysOn(node, slot));
  }
  let isSaved = false;
  const remember = async (): Promise<void> => {
    if (!isTemporary) return;
    const now = await readStackFile(stackFile);
    const added = Object.entries(now.nodes).flatMap(([node, { release }]) =>
      release !== undefined && isFree(config, node) ? [[node, release] as const] : [],
    );
    // A rollback that could not start has removed its line again.
    isSaved ||= added.length > 0;
    const previous = isDeepStrictEqual(now.releases, releases) ? undefined : now.releases[inactive];
    if (isSaved) await noteOf(project).write({ releases, slots: { ...slots, ...Object.fromEntries(added) }, previous });
  };
  try {
    return await act(remember);
  } finally {
    await remember().catch((error: unknown) =>
      report(
        `A later run may repeat this failed release, because the rollback could not be recorded: ${messageOf(error)}`,
      ),
    );
  }
}

export async function forgetRollback(project: Project, ...nodes: string[]): Promise<void> {
  const noted = await noteOf(project).read();
  if (!noted || nodes.every((node) => noted.slots[node] === undefined)) return;
  for (const node of nodes) delete noted.slots[node];
  await noteOf(project).write(noted);
}
