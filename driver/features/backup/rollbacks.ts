import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Project } from '../../engine/project';
import { StackNote } from '../../engine/stackNote';
import { messageOf } from '../../run/exit';
import { readStackFile, setNodeSlot } from '../../stack/stackFile';

/*
 * A rollback keeps a node on its release with a line in the stack file. A CI job or a pod throws that file away, and the next
 * run would give the node the bad release again. So such a run keeps the line next to the state, until the releases change.
 */

const shape = z.object({ releases: z.unknown(), slots: z.record(z.string(), z.enum(['a', 'b'])) });

function noteOf(project: Project): StackNote<z.infer<typeof shape>> {
  return new StackNote(project, 'rollbacks', shape);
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
  const { releases, nodes } = await readStackFile(stackFile);
  const noted = await noteOf(project).read();
  const slots = noted && isDeepStrictEqual(noted.releases, releases) ? noted.slots : {};
  const isFree = (node: string): boolean => node in nodes && nodes[node]?.release === undefined;
  for (const [node, slot] of Object.entries(slots).filter(([name]) => isFree(name))) {
    await setNodeSlot(stackFile, node, slot);
    report(
      `${node} stays on slot ${slot}: an earlier run rolled it back. To try again: npx prox-ops rollback ${node} --clear`,
    );
  }
  let isSaved = false;
  const remember = async (): Promise<void> => {
    if (!isTemporary) return;
    const added = Object.entries((await readStackFile(stackFile)).nodes).flatMap(([node, { release }]) =>
      release !== undefined && isFree(node) ? [[node, release] as const] : [],
    );
    // A rollback that could not start has removed its line again.
    isSaved ||= added.length > 0;
    if (isSaved) await noteOf(project).write({ releases, slots: { ...slots, ...Object.fromEntries(added) } });
  };
  try {
    return await act(remember);
  } finally {
    await remember().catch((error: unknown) => report(`rollbacks not saved: ${messageOf(error)}`));
  }
}

export async function forgetRollback(project: Project, node: string): Promise<void> {
  const noted = await noteOf(project).read();
  if (noted?.slots[node] === undefined) return;
  delete noted.slots[node];
  await noteOf(project).write(noted);
}
