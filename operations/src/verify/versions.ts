import { type Check, verdict } from '../cluster/check.js';
import type { Node } from '../clients/kubernetesObjects.js';
import type { ExpectedCluster, ExpectedNode } from './expected.js';
import { type MachineFacts, type Machines, nodeProblems } from './machines.js';
import { counted } from '../runtime/words.js';

export function versionsCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'versions',
    describe: 'every node runs the Talos and Kubernetes releases of the stack file',
    how: 'talosctl version on every node; Kubernetes: kubeletVersion of every Node',
    run: async ({ session }) => {
      const [facts, registered] = await Promise.all([machines.facts(), session.kubernetes.list<Node>('/api/v1/nodes')]);
      const kubeletOf = (name: string): string | undefined =>
        registered?.find(({ metadata }) => metadata.name === name)?.status?.nodeInfo?.kubeletVersion;
      const problems = nodeProblems(
        nodes,
        facts,
        'runs another release than the stack file has',
        (node, { version }) => [
          ...differing('Talos', version, node.release.talos),
          ...differing('kubelet', kubeletOf(node.name), node.release.kubernetes),
        ],
      );
      const releases = [
        ...new Set(nodes.map(({ release }) => `Talos ${release.talos}, kubelet ${release.kubernetes}`)),
      ];
      return verdict(
        problems,
        'the releases of the stack file',
        `${counted(nodes.length, 'node')}: ${releases.join('; ')}`,
      );
    },
  };
}

function differing(what: string, found: string | undefined, wanted: string): string[] {
  return found === wanted ? [] : [`${what} ${found ?? 'unknown'} instead of ${wanted}`];
}

export function imagesCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'images',
    describe: 'every node runs the schematic and the extensions of its variant',
    how: 'talosctl get extensionstatuses on every node, compared with the schematic in the state',
    run: async () => {
      const facts = await machines.facts();
      const problems = nodeProblems(nodes, facts, 'runs another image than the stack file describes', imageProblems);
      const extensions = new Set(nodes.flatMap((node) => node.extensions));
      const schematics = new Set(nodes.map(({ schematic }) => schematic));
      return verdict(
        problems,
        'the schematic and extensions of the stack file',
        `${counted(schematics.size, 'schematic')}, ${counted(extensions.size, 'extension')} on ${counted(nodes.length, 'node')}`,
      );
    },
  };
}

function imageProblems({ schematic, extensions }: ExpectedNode, { extensions: found }: MachineFacts): string[] {
  const installed = found.find(({ name }) => name === 'schematic')?.version;
  const names = new Set(found.map(({ name }) => extensionName(name)));
  const missing = extensions.filter((name) => !names.has(extensionName(name)));
  return [
    ...(schematic === undefined || installed === schematic
      ? []
      : [`schematic ${installed?.slice(0, 12) ?? 'unknown'} instead of ${schematic.slice(0, 12)}`]),
    ...missing.map((name) => `extension ${name} missing`),
  ];
}

/** The image factory installs these under their new names. */
const RENAMED = new Map([
  ['i915-ucode', 'i915'],
  ['amdgpu-firmware', 'amdgpu'],
]);

/** Talos reports extensions without the publisher, and sometimes without the track (production or lts). */
function extensionName(name: string): string {
  const short = name.replace(/^.*\//, '').replace(/-(?:production|lts)$/, '');
  return RENAMED.get(short) ?? short;
}

/** Milliseconds. etcd and certificates tolerate more, but then the node does not synchronise with its time server. */
const MOST = 1_000;

export function clocksCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'clocks',
    describe: `every node's clock differs by at most ${MOST / 1000} s from its time server`,
    how: 'talosctl time of every node',
    run: async () => {
      const clocks = await machines.clocks();
      let largest = 0;
      const problems = nodeProblems(nodes, clocks, 'has the wrong time', (_, { machine, reference, server }) => {
        const skew = Math.abs(machine - reference);
        largest = Math.max(largest, skew);
        return skew > MOST ? [`${(skew / 1000).toFixed(1)} s off ${server}`] : [];
      });
      return verdict(problems, 'synchronised clocks', `${counted(nodes.length, 'clock')}, at most ${largest} ms off`);
    },
  };
}
