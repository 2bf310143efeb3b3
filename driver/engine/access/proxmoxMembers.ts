import { isIP, isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { probeEndpoint } from '@prox-ops/operations/clients/proxmox/request';
import { runContext, runEnvironment, mergedContext } from '@prox-ops/operations/runtime/contract/runContext';
import { z } from 'zod';
import { hostOf } from '../../../config/values/ip';
import { stackConfig } from '../../stack/stackFile';
import { proxmoxToken } from './access';
import { type Project, readableStack } from '../project/project';
import { StackNote } from '../state/stackNote';
import { clusterPorts } from './ports';

/*
 * Every member of a Proxmox cluster serves the whole API, but the stack file names only one. No host can be asked for the
 * others once that one is down, so each run notes them next to the state.
 */

const members = z.object({
  /** The note says nothing about another endpoint, which may belong to another Proxmox. */
  endpoint: z.string(),
  /** A member gets the token only if the same CA has signed its certificate. */
  authority: z.string(),
  /** `certificateName`: only if its certificate is not valid for its address, like one from ACME. */
  hosts: z.array(z.object({ name: z.string(), address: z.string(), certificateName: z.string().optional() })),
});
type Members = z.infer<typeof members>;
type Host = Members['hosts'][number];

/** Milliseconds. A host in the same network answers within a few. */
const PATIENCE = 3_000;
const API_PORT = 8006;

function noteOf(project: Project): StackNote<Members> {
  return new StackNote(project, 'proxmox-members', members);
}

async function endpointOf(project: Project): Promise<string> {
  return (await stackConfig(readableStack(project), { runsSops: false })).proxmox.endpoint;
}

/** Notes the members of the Proxmox cluster, if its endpoint answers. */
export async function rememberMembers(project: Project): Promise<void> {
  const endpoint = await endpointOf(project);
  if (endpoint === '' || runContext().instead?.proxmoxStandIn !== undefined) return;
  const { ca } = await probeEndpoint(endpoint, PATIENCE);
  if (ca === undefined) return;
  const stack = readableStack(project);
  const proxmox = clusterPorts(stack).proxmox(endpoint, await proxmoxToken(stack), PATIENCE);
  const rows = await proxmox.get<{ type: string; name: string; ip?: string }[]>('/cluster/status');
  const note = noteOf(project);
  const known = await note.read();
  const listed = rows.flatMap(({ type, name, ip }) => (type === 'node' && ip ? [{ name, address: ip }] : []));
  // Proxmox's own certificates are valid for the address. A host that is down keeps what is known about it.
  const hosts = await Promise.all(
    listed.map(async (host): Promise<Host> => {
      const before = known?.hosts.find(({ name, address }) => name === host.name && address === host.address);
      if (isIP(hostOf(endpoint)) !== 0) return host;
      const { answers, name } = await probeEndpoint(urlOf(host.address), PATIENCE);
      if (!answers) return before ?? host;
      return name !== undefined && (await isNameOf(proxmox, host.name, name))
        ? { ...host, certificateName: name }
        : host;
    }),
  );
  const found = { endpoint, authority: ca, hosts: hosts.sort((a, b) => a.name.localeCompare(b.name)) };
  if (!isDeepStrictEqual(known, found)) await note.write(found);
}

function urlOf(host: string): string {
  return `https://${isIPv6(host) ? `[${host}]` : host}:${API_PORT}`;
}

/** Anyone can get a certificate from a public CA, so those that Proxmox lists for the host must include that name. */
async function isNameOf(proxmox: ProxmoxClient, host: string, name: string): Promise<boolean> {
  const listed = await proxmox.get<{ san?: string[] }[]>(`/nodes/${host}/certificates/info`).catch(() => undefined);
  // If it lists none, the name must at least be that of the host.
  return listed?.length === 0 ? name.startsWith(`${host}.`) : (listed ?? []).some(({ san = [] }) => san.includes(name));
}

/**
 * If the endpoint is down, sends the requests of this process and of its engines to another member.
 * @returns what the user must know about that, if anything.
 */
export async function standInForEndpoint(project: Project): Promise<string | undefined> {
  const known = await noteOf(project).read();
  if (!known || known.endpoint !== (await endpointOf(project))) return undefined;
  const { endpoint, authority, hosts } = known;
  if ((await probeEndpoint(endpoint, PATIENCE)).answers) return undefined;
  const tried = hosts.map(async ({ name, address, certificateName }) => {
    // The name server may be on the host that is down.
    const ways = [
      { name, url: urlOf(certificateName ?? address) },
      ...(certificateName === undefined ? [] : [{ name, url: urlOf(address), certificateName }]),
    ];
    const probes = await Promise.all(ways.map(({ url }) => probeEndpoint(url, PATIENCE, certificateName)));
    return ways.filter((_, index) => probes[index]?.ca === authority);
  });
  const [member] = (await Promise.all(tried)).flat();
  const down = `Proxmox does not answer at ${endpoint}`;
  if (!member)
    return hosts.length < 2
      ? undefined
      : `${down}, and no other host answers with a certificate of the same CA. If another host runs, set proxmox.endpoint to its address.`;
  const { url: proxmoxStandIn, certificateName: proxmoxStandInName }: { url: string; certificateName?: string } =
    member;
  Object.assign(
    process.env,
    runEnvironment(mergedContext(runContext(), { instead: { proxmoxStandIn, proxmoxStandInName } })),
  );
  const uses = `${down}, so this command uses the host ${member.name}.`;
  return proxmoxStandInName === undefined
    ? `${uses} If that lasts, set proxmox.endpoint: ${member.url}`
    : `${uses} Pulumi cannot change a VM there until ${proxmoxStandInName} resolves, because only that name is in its certificate.`;
}
