import { optionParts } from '@prox-ops/operations/clients/proxmox/options';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { onHost } from '@prox-ops/operations/runtime/findings/ways';
import type { RuleInput } from './ruleInput';

/** Talos installs itself from an ISO and restarts with kexec, so an owner may never have noticed this boot order. */
export function bootMediumFindings({ request, machines }: RuleInput): Finding[] {
  return [...new Set(request.changes.map(({ name }) => name))].flatMap((node) => {
    const { row, config } = machines?.sides.get(node)?.live ?? {};
    if (!row || !config) return [];
    const order = (optionParts(config['boot'])['order'] ?? '').split(';');
    const isEmptyDrive = (key: string): boolean => !(key in config) || /^none,|cloudinit/.test(String(config[key]));
    const first = order.find((key) => !key.startsWith('net') && !isEmptyDrive(key));
    if (first === undefined || !String(config[first]).includes('media=cdrom')) return [];
    return findingsAbout('proxmox').warning('boots-from-medium', {
      node,
      object: 'boot order',
      message: `${node} may not return from its reboot, because the ISO in ${first} comes before its system disk in the boot order.`,
      // Another boot order would wait for the next start of the VM.
      next: onHost('eject it', row.node, ['qm', 'set', row.vmid, `--${first}`, 'none,media=cdrom']),
    });
  });
}
