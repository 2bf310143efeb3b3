import { hash } from 'node:crypto';
import { isMapping } from '../runtime/values.js';
import { documentsOf } from './documents.js';

/** The same for a machine configuration in any layout. It reveals nothing, because the text has the cluster's keys. */
export function configurationDigest(text: string): string {
  const sorted = (_key: string, value: unknown): unknown =>
    isMapping(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  return hash('sha256', JSON.stringify(documentsOf(text), sorted)).slice(0, 12);
}
