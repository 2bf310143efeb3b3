import type { TalosCli } from '../clients/talos.js';
import type { ClockReading, Link, LinkAddress } from '../clients/talosOutput.js';
import { askNodes, type NodeAnswer } from '../clients/askNodes.js';
import type { ExpectedNode } from './expected.js';
import { symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { ended } from '../runtime/words.js';

/** What a machine reports about itself. */
export interface MachineFacts {
  links: Link[];
  addresses: LinkAddress[];
}

/** The parts of the Talos API that a verification reads. */
export type MachineReader = Pick<TalosCli, 'links' | 'linkAddresses' | 'discovered' | 'clock'>;

/** Asks every machine only once, and shares the answers between checks. */
export class Machines {
  private asked: Promise<Map<string, NodeAnswer<MachineFacts>>> | undefined;

  constructor(
    private readonly reader: MachineReader,
    private readonly nodes: readonly ExpectedNode[],
  ) {}

  facts(): Promise<Map<string, NodeAnswer<MachineFacts>>> {
    this.asked ??= askNodes(this.nodes, async ({ address }) => ({
      // One request after the other: if a machine does not answer, this costs only one timeout.
      links: await this.reader.links(address),
      addresses: await this.reader.linkAddresses(address),
    }));
    return this.asked;
  }

  /** Not cached, because the clocks must be read at the time of the check. */
  clocks(): Promise<Map<string, NodeAnswer<ClockReading>>> {
    return askNodes(this.nodes, ({ address }) => this.reader.clock(address));
  }
}

/**
 * The problems of every node: what `look` finds, or the error if the node did not answer.
 * @param wrong what its problems mean, to follow the name of the node.
 */
export function nodeProblems<N extends ExpectedNode, T>(
  nodes: readonly N[],
  answers: ReadonlyMap<string, NodeAnswer<T>>,
  wrong: string,
  look: (node: N, found: T) => string[],
): Finding[] {
  return nodes.flatMap((node) => {
    const answer = answers.get(node.name) ?? { trouble: 'not asked' };
    const problems = 'trouble' in answer ? [answer.trouble] : look(node, answer.found);
    const text = problems.join(', ');
    const message = `${node.name} ${'trouble' in answer ? 'could not be checked' : wrong}: ${ended(text)}`;
    return problems.length > 0 ? [symptom(`${node.name}: ${text}`, message)] : [];
  });
}
