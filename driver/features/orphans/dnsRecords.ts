import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';
import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { KubeObject, EndpointSlice } from '@prox-ops/operations/clients/kubernetesObjects';
import { askSource, type Evidence } from './evidence';
import type { Leftover, FormerMachine, LeftoverSurvey } from './leftover';
import type { OwnedByStack } from './own';

type Gone = Pick<FormerMachine, 'name' | 'address'>;
type DnsEndpoint = KubeObject<{ endpoints?: { dnsName?: string; targets?: string[] }[] }>;
type Lister = Pick<Kubernetes, 'list'>;

export interface DnsSources {
  kubernetes: () => Promise<Lister>;
  nameservers: string[];
  query?: typeof resolve;
}

/** A public server has no records of nodes, and should not learn their names. */
const PRIVATE = ['private', 'loopback', 'carrierGradeNat', 'uniqueLocal'];
/** These correct their slices automatically. */
const CONTROLLERS = ['endpointslice-controller.k8s.io', 'controller-manager'];

/** Nodes that the cluster or an event log knows, and that no host has. */
export function goneMachines(
  members: Leftover[],
  logged: Iterable<string>,
  found: Evidence,
  own: OwnedByStack,
): Gone[] {
  if (found.unknown.length > 0) return [];
  const addresses = new Map([...logged].map((name) => [name, '']));
  for (const { name, where, verdict } of members)
    if ((verdict === 'orphan' || verdict === 'stale') && !addresses.get(name))
      addresses.set(name, isIP(where) ? where : '');
  const present = new Set([...own.nodes.keys(), ...own.nodesInState, ...found.machines.map(({ name }) => name)]);
  return [...addresses].filter(([name]) => !present.has(name)).map(([name, address]) => ({ name, address }));
}

/** Names that still lead to these machines. People create such records, so none is ever deleted. */
export async function staleRecords(
  gone: Gone[],
  { kubernetes, nameservers, query = resolve }: DnsSources,
): Promise<LeftoverSurvey> {
  const survey: LeftoverSurvey = { leftovers: [], unknown: [] };
  if (gone.length === 0) return survey;
  await askSource(survey, 'DNS records in Kubernetes', async () => {
    const client = await kubernetes();
    survey.leftovers.push(...(await ofExternalDns(gone, client)), ...(await ofServices(gone, client)));
  });
  for (const server of nameservers.filter((address) => PRIVATE.includes(ipaddr.parse(address).range()))) {
    const where = `DNS server ${server}`;
    await askSource(survey, where, async () => {
      for (const machine of gone)
        for (const asked of [machine.name, machine.address].filter(Boolean))
          if ((await query(server, asked)).length > 0)
            survey.leftovers.push(record(machine, asked, where, 'remove the record there'));
    });
  }
  return survey;
}

async function ofExternalDns(gone: Gone[], kubernetes: Lister): Promise<Leftover[]> {
  const all = (await kubernetes.list<DnsEndpoint>('/apis/externaldns.k8s.io/v1alpha1/dnsendpoints')) ?? [];
  return all.flatMap((object) =>
    (object.spec?.endpoints ?? []).flatMap(({ dnsName = '', targets = [] }) => {
      const machine = gone.find(
        ({ name, address }) => targets.includes(address) || dnsName.toLowerCase().split('.')[0] === name,
      );
      return machine ? [inObject(machine, dnsName, 'DNSEndpoint', object)] : [];
    }),
  );
}

async function ofServices(gone: Gone[], kubernetes: Lister): Promise<Leftover[]> {
  const all = (await kubernetes.list<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices')) ?? [];
  return all.flatMap((slice) => {
    const { namespace, name, labels = {} } = slice.metadata;
    const machine = gone.find(({ address }) => slice.endpoints?.some(({ addresses }) => addresses?.includes(address)));
    if (!machine || CONTROLLERS.includes(labels['endpointslice.kubernetes.io/managed-by'] ?? '')) return [];
    const service = labels['kubernetes.io/service-name'] ?? name;
    return [inObject(machine, `${service}.${namespace}.svc`, 'EndpointSlice', slice)];
  });
}

function inObject(machine: Gone, dnsName: string, kind: string, { metadata }: KubeObject): Leftover {
  const { namespace, name } = metadata;
  const remedy = `kubectl --namespace ${namespace} edit ${kind.toLowerCase()} ${name}`;
  return record(machine, dnsName, `${kind} ${namespace}/${name}`, remedy);
}

function record(machine: Gone, name: string, where: string, remedy: string): Leftover {
  const evidence = `leads to ${machine.name}, which no host has`;
  return { kind: 'DNS record', name, where, verdict: 'stale', evidence, remedy };
}

/** The addresses of a name, or the names of an address. */
async function resolve(server: string, asked: string): Promise<string[]> {
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([server]);
  try {
    return await (isIP(asked) ? resolver.reverse(asked) : resolver.resolve4(asked));
  } catch (error) {
    if (['ENOTFOUND', 'ENODATA'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}
