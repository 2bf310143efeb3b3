import { mapping, type Mapping } from '../runtime/values.js';
import { capitalized } from '../runtime/words.js';
import type { Format } from './format.js';

/** Scripts read `v`, so it has stayed 1 while values were renamed. */
export const EVENT: Format<Mapping> = {
  name: 'The event log',
  version: 1,
  migrations: [
    {
      done: 'renamed a phase of 0.1.0',
      apply: renamed('phase', { turn: 'preflight', identity: 'last check', 'etcd spare': 'etcd quorum' }),
    },
    {
      done: 'renamed an outcome of 0.1.0',
      // eslint-disable-next-line prox-ops/plain-words -- a stored value
      apply: renamed('outcome', { held: 'locked', 'put back': 'restored', open: 'unfinished' }),
    },
    { done: 'made a sentence of each remedy, which was a clause', apply: addAdvice },
  ],
};

function renamed(field: string, names: Record<string, string>): (event: Mapping) => Mapping {
  const current = new Map<unknown, string>(Object.entries(names));
  return (event) => (current.has(event[field]) ? { ...event, [field]: current.get(event[field]) } : event);
}

function addAdvice(event: Mapping): Mapping {
  const warnings = Array.isArray(event['warnings']) ? event['warnings'].map(mapping) : [];
  if (warnings.every((one) => 'advice' in one)) return event;
  return { ...event, warnings: warnings.map((one) => ({ advice: capitalized(String(one['remedy'])), ...one })) };
}
