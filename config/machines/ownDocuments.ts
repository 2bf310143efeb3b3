import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { mergedDocuments } from '../reading/merged';
import { mapping, valueAt, withValueAt, type Mapping } from '../reading/values';

const DELETION = { $patch: 'delete' };

/**
 * Talos refuses a ResolverConfig or a TimeSyncConfig next to the same subject in the main document, where prox-ops writes
 * it. @returns patches that move it into such a document of the user, whose own values win.
 */
export function intoOwnDocuments(patches: object[]): object[] {
  if (!patches.some((patch) => /^(Resolver|TimeSync)Config$/.test(String(mapping(patch)['kind'])))) return [];
  const documents = mergedDocuments(patches);
  const find = (wanted: string): Mapping | undefined => documents.find(({ kind }) => kind === wanted);
  const [resolver, time] = [find('ResolverConfig'), find('TimeSyncConfig')];
  const move = (
    document: Mapping | undefined,
    from: string,
    to: string,
    convert = (one: unknown): unknown => one,
  ): object[] => {
    const [source, target] = [`machine.${from}`.split('.'), to.split('.')];
    const value = valueAt(mainDocument(documents), source);
    // Talos accepts `false`, and a node that has it must not change.
    if (document === undefined || value === false || value === undefined) return [];
    const isSet = valueAt(document, target) !== undefined || 'ptp' in document;
    const header = { apiVersion: 'v1alpha1', kind: document['kind'] };
    const added = isSet ? [] : [mapping(withValueAt(header, target, convert(value)))];
    return [mapping(withValueAt({}, source, DELETION)), ...added];
  };
  return [
    ...move(resolver, 'network.nameservers', 'nameservers', (all) => [all].flat().map((address) => ({ address }))),
    ...move(resolver, 'network.searchDomains', 'searchDomains.domains'),
    ...move(resolver, 'network.disableSearchDomain', 'searchDomains.disableDefault'),
    ...move(time, 'time.servers', 'ntp.servers'),
  ];
}
