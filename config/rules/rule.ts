import { duplicates } from '../nodes/conditions';
import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { NodeConfig, StackConfig } from '../schema';
import { sharedKeys } from '../shapes/nodes';

type Section = keyof StackConfig;

/** A rule across several fields. It returns all of its problems and never throws. */
export interface StackFileRule {
  /** Sections that it reads. The rule is skipped if one of them has the wrong shape. */
  needs: Section[];
  /** Whether it counts nodes, and is skipped if one of them has the wrong shape. */
  everyNode: boolean;
  check: (config: StackConfig) => Problem[];
}

type Check<K extends Section> = (config: Pick<StackConfig, K>) => Iterable<Problem>;

/** A rule that can read only the sections it names. */
export function rule<K extends Section>(needs: K[], check: Check<K>): StackFileRule {
  return { needs, everyNode: false, check: (config) => [...check(config)] };
}

/** The same for a rule that would be wrong without one of the nodes. */
export function ruleOnAllNodes<K extends Section>(needs: K[], check: Check<K>): StackFileRule {
  return { ...rule(needs, check), everyNode: true };
}

/** A rule that checks each node alone. @param needs the sections that it reads besides `nodes`. */
export function nodeRule<K extends Section>(
  needs: K[],
  check: (name: string, node: NodeConfig, config: Pick<StackConfig, K | 'nodes'>) => Iterable<Problem>,
): StackFileRule {
  return rule([...needs, 'nodes'], (config) =>
    nodeEntries(config).flatMap(([name, node]) => [...check(name, node, config)]),
  );
}

export function nodeEntries({ nodes }: Pick<StackConfig, 'nodes'>): [string, NodeConfig][] {
  return Object.entries(nodes);
}

/** A value that must be unique. */
export interface UniqueValue {
  at: PropertyKey[];
  value: string | number;
  /** Who has it, for the message about a duplicate. */
  owner: string;
}

/** The value of this key, for each node that has it. */
export function nodeClaims(
  config: Pick<StackConfig, 'nodes'>,
  key: 'vmId' | 'address' | 'mac' | 'ipv6',
): UniqueValue[] {
  return nodeEntries(config).flatMap(([name, { [key]: value }]) =>
    value === undefined ? [] : { at: ['nodes', name, key], value, owner: name },
  );
}

/** A problem for each value that an earlier claim has too. @param what kind of value: 'VM id'. */
export function* claimedTwice(what: string, claims: UniqueValue[]): Generator<Problem> {
  for (const [first, ...others] of duplicates(claims, ({ value }) => value).values())
    for (const { at, value } of others)
      yield new Problem(
        at,
        `a unique ${what}`,
        `${value}, already used by ${first.owner}`,
        `${value} is already used by ${first.owner}. Each ${what} may be used only once.`,
      );
}

/**
 * The same rule, but it reports a value where the owner wrote it. If three workers inherit a wrong value from `roles.worker`, there
 * is one problem at the role, instead of three under `nodes`.
 */
export function atRole(original: StackFileRule): StackFileRule {
  const check = (config: StackConfig): Problem[] => {
    const reported = new Set<string>();
    return original.check(config).flatMap((problem) => {
      const { at, expected, found, sentence } = problem;
      const [section, name = '', key = ''] = at;
      const inRole = ['roles', String(valueAt(config, ['nodes', name, 'role'])), ...at.slice(2)];
      const value = section === 'nodes' && key in sharedKeys ? valueAt(config, inRole) : undefined;
      if (value === undefined || value !== valueAt(config, at)) return problem;
      const ofRole = new Problem(inRole, expected, found, sentence);
      if (reported.has(ofRole.path)) return [];
      reported.add(ofRole.path);
      return ofRole;
    });
  };
  return { ...original, check };
}
