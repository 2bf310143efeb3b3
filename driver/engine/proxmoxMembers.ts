import { isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { probeEndpoint } from '@prox-ops/operations/clients/proxmox/request';
import { runContext, runEnvironment } from '@prox-ops/operations/runtime/runContext';
import { z } from 'zod';
import { stackConfig } from '../stack/stackFile';
import { proxmoxToken } from './access';
import { type Project, readableStack } from './project';
import { StackNote } from './stackNote';

/*
 * Every member of a Proxmox cluster serves the whole API, but the stack file names only one. No host can be asked for the
 * others once that one is down, so each run notes them next to the state.
 */

const members = z.object({
  /** The note says nothing about another endpoint, which may belong to another Proxmox. */
  endpoint: z.string(),
  /** A member gets the token only if the same authority has signed its certificate. */
  authority: z.string(),
  hosts: z.array(z.object({ name: z.string(), address: z.string() })),
});
type Members = z.infer<typeof members>;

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
  if (endpoint === '' || runContext().proxmoxStandIn !== undefined) return;
  const { authority } = await probeEndpoint(endpoint, PATIENCE);
  if (authority === undefined) return;
  const proxmox = new ProxmoxClient(endpoint, await proxmoxToken(readableStack(project)), PATIENCE);
  const rows = await proxmox.get<{ type: string; name: string; ip?: string }[]>('/cluster/status');
  const hosts = rows.flatMap(({ type, name, ip }) => (type === 'node' && ip ? [{ name, address: ip }] : []));
  const found = { endpoint, authority, hosts: hosts.sort((a, b) => a.name.localeCompare(b.name)) };
  const note = noteOf(project);
  if (!isDeepStrictEqual(await note.read(), found)) await note.write(found);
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
  const tried = hosts.map(async ({ name, address }) => {
    const url = `https://${isIPv6(address) ? `[${address}]` : address}:${API_PORT}`;
    return (await probeEndpoint(url, PATIENCE)).authority === authority ? [{ name, url }] : [];
  });
  const [member] = (await Promise.all(tried)).flat();
  const down = `Proxmox does not answer at ${endpoint}`;
  if (!member)
    return hosts.length < 2
      ? undefined
      : `${down}, and no other host answers with a certificate of the same authority. If another host runs, set proxmox.endpoint to its address.`;
  Object.assign(process.env, runEnvironment({ ...runContext(), proxmoxStandIn: member.url }));
  return `${down}, so this command uses the host ${member.name}. If that lasts, set proxmox.endpoint: ${member.url}`;
}
