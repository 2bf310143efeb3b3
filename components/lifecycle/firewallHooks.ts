import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import type { NewFirewall } from '@prox-ops/operations/vm/newFirewall';
import type * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { resourceHook } from './mocks';

export type FirewallHooks = Record<'beforeVm' | 'beforeConfiguration', pulumi.ResourceHook[]>;

/** Hooks that give a new VM the firewall of its predecessor, before the machine is configured. */
export function firewallHooks(
  node: Parameters<typeof NewFirewall.fromLease>[0],
  access: pulumi.Output<ClusterAccess>,
  leaseNamespace: string,
): FirewallHooks {
  let opened: Promise<NewFirewall> | undefined;
  const open = async (): Promise<NewFirewall> => {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded only when a hook has work
    const operations = require('@prox-ops/operations/vm/newFirewall') as { NewFirewall: typeof NewFirewall };
    return operations.NewFirewall.fromLease(node, await awaitOutput(access), leaseNamespace);
  };
  const hook = (name: string, act: 'begin' | 'finish'): pulumi.ResourceHook[] => [
    resourceHook(`${node.name}-${name}`, async () => (await (opened ??= open()))[act]()),
  ];
  return { beforeVm: hook('gets-firewall', 'begin'), beforeConfiguration: hook('has-firewall', 'finish') };
}
