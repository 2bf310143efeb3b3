import { isDeepStrictEqual } from 'node:util';
import { textsIn, type Mapping } from '../../../config/reading/values';
import { mainDocument, mappingsInList } from '../../plan/machines/documents';
import { usesDhcp } from './composeNetwork';
import { nestedValue } from './liveCluster';
import type { Pair } from './pairing';

function documentOf({ documents }: Pair, wanted: string): Mapping | undefined {
  return documents.find(({ kind }) => kind === wanted);
}

/** Those of the machine configuration. A server with further settings has no address here, and so stays in a patch. */
function nameserversOf(pair: Pair): unknown[] {
  const listed = mappingsInList(nestedValue(documentOf(pair, 'ResolverConfig'), 'nameservers'));
  return [
    ...textsIn(nestedValue(mainDocument(pair.documents), 'machine', 'network', 'nameservers')),
    ...listed.map(({ address, ...more }) => (Object.keys(more).length === 0 ? address : more)),
  ];
}

function timeServersOf(pair: Pair): unknown[] {
  return [
    ...textsIn(nestedValue(mainDocument(pair.documents), 'machine', 'time', 'servers')),
    ...textsIn(nestedValue(documentOf(pair, 'TimeSyncConfig'), 'ntp', 'servers')),
  ];
}

/** The keys `nameservers` and `timeServers`. They are empty unless the machine configurations of all nodes have the same. */
export function sharedServers(pairs: Pair[]): Mapping {
  const shared = (read: (pair: Pair) => unknown[]): string[] => {
    const lists = pairs.map(read);
    const first = textsIn(lists[0]);
    return lists.every((list) => isDeepStrictEqual(list, first)) ? first : [];
  };
  return { nameservers: shared(nameserversOf), timeServers: shared(timeServersOf) };
}

/**
 * The key `cloudInit.nameservers` of a VM whose name servers come neither from its machine configuration nor from DHCP. Its next VM would
 * get those of its host.
 */
export function cloudInitServers(pair: Pair): string[] | undefined {
  const { node, options } = pair;
  const ofVm = options['nameserver']?.['']?.split(/[ ,;]+/);
  const hasThoseOfHost = options['ipconfig0'] !== undefined && ofVm === undefined;
  if (nameserversOf(pair).length > 0 || hasThoseOfHost) return undefined;
  return !usesDhcp(pair) && node.nameservers.length > 0 ? node.nameservers : ofVm;
}
