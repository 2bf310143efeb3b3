import { messageOf } from '../runtime/errors.js';

export type Answer<T> = { found: T } | { trouble: string };

/** Nodes that are asked at the same time. Each request starts a talosctl process. */
const AT_ONCE = 4;

/** Asks every node. @returns the answers or errors by node name. */
export async function askNodes<T, N extends { name: string }>(
  nodes: readonly N[],
  question: (node: N) => Promise<T>,
): Promise<Map<string, Answer<T>>> {
  const answers = new Map<string, Answer<T>>(nodes.map(({ name }) => [name, { trouble: 'not asked' }]));
  const left = [...nodes];
  const worker = async (): Promise<void> => {
    for (let node = left.shift(); node; node = left.shift()) {
      try {
        answers.set(node.name, { found: await question(node) });
      } catch (error) {
        answers.set(node.name, { trouble: messageOf(error) });
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return answers;
}
