import { LEAST_MEMORY } from '../nodes/placement';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** A node that runs with less has shown that it is enough. */
export function littleMemory({ config, node: { name, role, metal, hardware } }: PatchedMachine): Problem[] {
  if (metal || hardware.memory >= LEAST_MEMORY) return [];
  const section = config.nodes[name]?.hardware.memory === undefined ? ['roles', role] : ['nodes', name, 'hardware'];
  return [
    new Problem(
      [...section, 'memory'],
      `at least ${LEAST_MEMORY} MiB`,
      `${hardware.memory} MiB`,
      (nodes) => `${nodes} may run out of memory with only ${hardware.memory} MiB.`,
      { certain: 'unless it has booted', remedy: `Set memory to ${LEAST_MEMORY} or more.` },
    ),
  ];
}
