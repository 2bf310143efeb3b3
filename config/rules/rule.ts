import { duplicates } from '../nodes/conditions';
import { Problem } from '../problem';
import type { NodeConfig, StackConfig } from '../schema';

type Section = keyof StackConfig;

/** A rule across several fields. It returns all of its problems and never throws. */
export interface Rule {
  /** Sections that it reads. The rule is skipped if one of them has the wrong shape. */
  needs: Section[];
  /** Whether it counts nodes, and is skipped if one of them has the wrong shape. */
  everyNode: boolean;
  check: (config: StackConfig) => Problem[];
}

/** A rule that can read only the sections it names. */
export function rule<K extends Section>(
  needs: K[],
  check: (config: Pick<StackConfig, K>) => Problem[],
  options: { everyNode?: boolean } = {},
): Rule {
  return { needs, everyNode: options.everyNode ?? false, check };
}

export function nodesOf({ nodes }: Pick<StackConfig, 'nodes'>): [string, NodeConfig][] {
  return Object.entries(nodes);
}

/** A value that must be unique. */
export interface Claim {
  at: PropertyKey[];
  value: string | number;
  /** Who has it, for the message about a duplicate. */
  owner: string;
}

/** A problem for each value that an earlier claim has too. @param what kind of value: 'VM id'. */
export function claimedTwice(what: string, claims: Claim[]): Problem[] {
  return [...duplicates(claims, ({ value }) => value).values()].flatMap(([first, ...others]) =>
    others.map(
      ({ at, value }) =>
        new Problem(
          at,
          `a unique ${what}`,
          `${value}, already used by ${first.owner}`,
          `${value} is already used by ${first.owner}. Each ${what} may be used only once.`,
        ),
    ),
  );
}
