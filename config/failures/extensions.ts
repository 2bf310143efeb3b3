import semver from 'semver';
import { hasNvidia, presentName } from '../nodes/conditions';
import { isPrivateExtension } from '../nodes/images';
import { listOf, mapping } from '../reading/values';
import { mayHaveGpu, variantExtensions } from '../nodes/variants';
import { Problem, type Certainty } from '../problem';
import type { PatchedMachine } from './machine';

/** Official extensions whose service, of the same name, waits for an ExtensionServiceConfig. */
const CONFIGURED = 'bird2 cloudflared lldpd nebula netbird newt nut-client tailscale zerotier'.split(' ');

/** Official extensions whose service waits for a file in /etc, from Talos 1.14 on. */
const NEEDED_FILES = new Map([
  ['multipath-tools', 'multipath.conf'],
  ['cachefilesd', 'cachefilesd.conf'],
]);

/** Guest agents that wait for a device of their hypervisor, with the MACs that this hypervisor gives out. */
const AGENTS = new Map([
  ['qemu-guest-agent', { hypervisor: 'QEMU', macs: /^(52:54:00|BC:24:11)/i }],
  ['hyperv-guest-agent', { hypervisor: 'Hyper-V', macs: /^00:15:5D/i }],
]);

const OTHER_VARIANT = 'Use a variant without this extension there.';

type Wait = [certain: Certainty, forWhat: string, remedy: string];

/** Talos does not finish its boot while a service waits, and reboots after 70 minutes. */
export function waitingExtensions(machine: PatchedMachine): Problem[] {
  const { config, node } = machine;
  const official = variantExtensions(config, node.variant).filter((name) => !isPrivateExtension(name));
  return official.flatMap((extension): Problem[] => {
    const name = extension.replace('siderolabs/', '');
    const wait = [forSettings, forFile, forHypervisor, forNvidia].map((find) => find(name, machine)).find(Boolean);
    if (!wait) return [];
    const [certain, expected, remedy] = wait;
    const message = (nodes: string): string =>
      `Talos would never finish its boot on ${nodes}, because the extension ${name} waits for ${expected}.`;
    return [new Problem(['talos', 'extensions'], expected, `only the extension ${name}`, message, { certain, remedy })];
  });
}

function forSettings(service: string, { documents }: PatchedMachine): Wait | undefined {
  const isConfigured = documents.some(({ kind, name }) => kind === 'ExtensionServiceConfig' && name === service);
  if (!CONFIGURED.includes(service) || isConfigured) return undefined;
  return ['on a new disk', 'its settings', `Add a patch with an ExtensionServiceConfig named ${service}.`];
}

function forFile(extension: string, { node, documents }: PatchedMachine): Wait | undefined {
  const file = NEEDED_FILES.get(extension);
  if (file === undefined || semver.minor(node.release.talos) < 14) return undefined;
  if (documents.some(({ kind, name }) => kind === 'EtcFileConfig' && name === file)) return undefined;
  const remedy = `Add a patch with an EtcFileConfig named ${file}. An ExtensionServiceConfig does not create the file.`;
  return ['on a new disk', `/etc/${file}`, remedy];
}

/** Our VMs get the device of QEMU's agent with the extension. A node with `metal` can be a VM that we do not manage. */
function forHypervisor(name: string, { config, node }: PatchedMachine): Wait | undefined {
  const agent = AGENTS.get(name);
  if (!agent) return undefined;
  const device = `a device that only a VM of ${agent.hypervisor} has`;
  if (!node.metal) return agent.hypervisor === 'QEMU' ? undefined : ['always', device, OTHER_VARIANT];
  if (node.nics.some(({ mac }) => agent.macs.test(mac))) return undefined;
  const mayBeVm = config.nodes[node.name]?.metal?.platform !== 'metal';
  return [mayBeVm ? 'never' : 'unless it has booted', device, OTHER_VARIANT];
}

/** The extensions with NVIDIA's modules keep udev from loading them. */
function forNvidia(name: string, { config, node, setting }: PatchedMachine): Wait | undefined {
  if (!/^nvidia-(container-toolkit|fabric-?manager)/.test(name)) return undefined;
  // A machine with its own UUID existed before the stack file, and can have a device that the file does not describe.
  const written = config.nodes[node.name];
  const certain = written?.uuid === undefined ? 'always' : 'on a new disk';
  if (written && !mayHaveGpu(written)) return [certain, 'a GPU, and none is passed through', OTHER_VARIANT];
  const extensions = variantExtensions(config, node.variant).map(presentName);
  if (!hasNvidia(extensions) && !extensions.some(isPrivateExtension))
    return [certain, "NVIDIA's driver, which the variant lacks", 'Add the extension with its kernel modules.'];
  const modules = listOf(setting('machine.kernel.modules')).map((module) => String(mapping(module)['name']));
  if (modules.some((module) => module.startsWith('nvidia'))) return undefined;
  return [certain, 'the module nvidia, which nothing loads', 'Use the variant gpu, or load the module in a patch.'];
}
