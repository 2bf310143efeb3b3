import { readPath, type Reader } from './reads.js';
import { ProxmoxError } from './request.js';

/** A rule of Proxmox's HA manager. */
export interface HaRule {
  rule: string;
  /** `node-affinity` or `resource-affinity`. */
  type?: string;
  /** `vm:100,vm:101` */
  resources: string;
  /** Hosts, each perhaps with a priority: `pve1:2,pve2`. */
  nodes?: string;
  /** `negative`: its resources avoid these hosts. Otherwise they prefer them. */
  affinity?: string;
  /** The rule holds even if no other host is left. */
  strict?: number;
  /** Proxmox ignores a rule that contradicts another one. */
  errors?: unknown;
  disable?: number;
  digest?: string;
}

/** The rules that name a VM. Proxmox VE 8 has none. @throws ProxmoxError. */
export async function readHaRules(api: Reader, vmId: number): Promise<HaRule[]> {
  const rules = await readPath<HaRule[] | undefined>(api, '/cluster/ha/rules').catch((error: unknown) => {
    if (error instanceof ProxmoxError && error.status === 501) return [];
    throw error;
  });
  return (rules ?? []).filter(({ resources }) => resources.split(',').includes(`vm:${vmId}`));
}

/** Proxmox VE 8 chooses the hosts of a VM by its HA group. @returns that group as a rule. @throws ProxmoxError. */
export async function readHaGroup(api: Reader, vmId: number, group: string): Promise<HaRule> {
  const path = `/cluster/ha/groups/${encodeURIComponent(group)}`;
  const { nodes, restricted = 0 } = await readPath<{ nodes: string; restricted?: number }>(api, path);
  return { rule: group, type: 'node-affinity', resources: `vm:${vmId}`, nodes, strict: restricted };
}
