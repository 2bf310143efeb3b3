import { named } from '@prox-ops/operations/runtime/words';
import { controlPlanesPerHost, CORES_PER_THREAD, hostReserve } from '../../../config/values/capacity';
import { onlyVms } from '../../../config/nodes/metal';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { hostLoads } from '../../show/stackCheck';
import type { Deviation } from './findings';

/** The policies with which the first `up` would refuse the cluster because of where its VMs run. */
export function policyWarnings(config: StackConfig, stackName: string): Deviation[] {
  const controlPlanes = Object.entries(onlyVms(config).nodes).filter(([, { role }]) => role === 'controlplane');
  const most = controlPlanesPerHost(controlPlanes.length, config.proxmox.hosts.length);
  return hostLoads(config, planCluster(config)).flatMap(({ host, cores, memory }) => {
    const here = controlPlanes.flatMap(([name, node]) => (node.host === host ? name : []));
    const [freeMemory, freeCores] = [memory.there - hostReserve(memory.there), cores.there * CORES_PER_THREAD];
    const broken = {
      'control-planes-on-different-hosts':
        here.length > most && `the control planes ${named(here)} are on ${host} and would fail together`,
      'host-memory':
        memory.used > freeMemory &&
        `the VMs on ${host} have ${memory.used} MiB of memory, and ${freeMemory} are allowed`,
      'host-cpu':
        cores.used > freeCores && `the VMs on ${host} have ${cores.used} virtual cores, and ${freeCores} are allowed`,
    };
    return Object.entries(broken).flatMap(([policy, cause]) => {
      if (cause === false) return [];
      const settle = `write this to Pulumi.${stackName}.policies.json: \`{ "${policy}": "advisory" }\``;
      const message = `A policy will refuse \`up\` and \`roll\`, because ${cause}. To accept that, ${settle}`;
      return { what: `policy ${policy}`, live: cause, program: 'refuses every update', settle, message };
    });
  });
}
