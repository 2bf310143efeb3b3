import { messageOf } from '../runtime/errors.js';

export type NodeAnswer<T> = { found: T } | { trouble: string };

/** Nodes that are asked at the same time. Each request starts a talosctl process. */
const AT_ONCE = 4;

/** Like `Promise.all` over all nodes, but with only a few requests at a time. After an error, no further one starts. */
export async function fewAtOnce<T, N>(nodes: readonly N[], question: (node: N) => Promise<T>): Promise<T[]> {
  const answers: T[] = [];
  const left = [...nodes.entries()];
  const worker = async (): Promise<void> => {
    try {
      for (let next = left.shift(); next; next = left.shift()) answers[next[0]] = await question(next[1]);
    } catch (error) {
      left.length = 0;
      throw error;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return answers;
}

/** Asks every node. @returns the answers or errors by node name. */
export async function askNodes<T, N extends { name: string }>(
  nodes: readonly N[],
  question: (node: N) => Promise<T>,
): Promise<Map<string, NodeAnswer<T>>> {
  const ask = async (node: N): Promise<[string, NodeAnswer<T>]> => {
    try {
      return [node.name, { found: await question(node) }];
    } catch (error) {
      return [node.name, { trouble: messageOf(error) }];
    }
  };
  return new Map(await fewAtOnce(nodes, ask));
}
