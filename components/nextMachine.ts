import { ZONE } from '@prox-ops/operations/clients/topology';
import type { NextMachine } from '@prox-ops/operations/runtime/contract/contract';
import { onceForEach } from '@prox-ops/operations/runtime/onceForEach';
import * as pulumi from '@pulumi/pulumi';
import { failuresOf } from '../config/failures/index';
import { bootNeeds } from '../config/machines/bootNeeds';
import { nextNics } from '../config/machines/nextNics';
import { neededPrivileges } from '../config/machines/privileges';
import { usesFirewall } from '../config/machines/vmHardware';
import { type NodePlan, planCluster } from '../config/plan';
import { etcdOf } from '../config/releases/etcd';
import type { StackConfig } from '../config/schema';

const ofCluster = onceForEach((config: StackConfig) => ({
  failures: failuresOf(config, pulumi.getRootDirectory()),
  needs: bootNeeds(config),
  templates: planCluster(config).templates,
}));

/** What the rules need of the stack file in a direct `pulumi up`, which has no plan. None of it is stored. */
export function describeNextMachine(config: StackConfig, node: NodePlan): Omit<NextMachine, 'configuration'> {
  const { name, release, hardware } = node;
  const { talos, kubernetes } = release;
  const { failures, needs, templates } = ofCluster(config);
  return {
    release: { talos, kubernetes },
    etcd: etcdOf(config, name, talos),
    nics: nextNics(config, node),
    memory: hardware.memory,
    zone: node.labels[ZONE],
    bootNeeds: needs.filter(({ nodes }) => nodes.includes(name)).map((need) => ({ ...need, nodes: [name] })),
    privileges: neededPrivileges(config, {
      nodes: [node],
      templates: templates.filter(({ key }) => key === node.template),
    }),
    usesFirewall: usesFirewall(node),
    failures: failures
      .filter(({ nodes, certain }) => nodes.includes(name) && (certain === 'always' || certain === 'on a new disk'))
      .map((failure) => {
        const { path, consequence: message, remedy = '', certain } = failure.about([name]);
        return { path, message, remedy, needsNewDisk: certain !== 'always' };
      }),
  };
}
