/** Today's names of the phases and outcomes in event logs of format 1. Events of both formats have `v: 1`. */
const CURRENT_NAMES: Record<'phase' | 'outcome', ReadonlyMap<unknown, string>> = {
  phase: new Map([
    ['turn', 'preflight'],
    ['identity', 'last check'],
    ['etcd spare', 'etcd quorum'],
  ]),
  outcome: new Map([
    ['held', 'locked'],
    // eslint-disable-next-line prox-ops/plain-words -- a value of format 1
    ['put back', 'restored'],
    ['open', 'unfinished'],
  ]),
};

/** A reviver for `JSON.parse`: an event of any format gets the current names. */
export function withCurrentNames(key: string, value: unknown): unknown {
  return key === 'phase' || key === 'outcome' ? (CURRENT_NAMES[key].get(value) ?? value) : value;
}
