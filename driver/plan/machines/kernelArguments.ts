import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { howToAccept, proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { command, person } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { subjectOn } from '@prox-ops/operations/workloads/accepted';
import semver from 'semver';
import type { NodePlan } from '../../../config/plan';
import { mapping, textsIn, valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { type ManualChange, unapplied } from '../drift/manualChange';
import type { Sides } from '../drift/sides';
import { NAMES_NICS } from './image';

/* The id of an image does not show whether the machine has booted with the kernel arguments of that image. */

const COMMAND_LINE = '/proc/cmdline';
/** An upgrade passes these on from the running kernel to GRUB. */
const PASSED_ON =
  /^(siderolink\.api|talos\.(events\.sink|logging\.kernel|(auditd|dashboard)\.disabled)|module\.sig_enforce)=/;

/** Only its builder knows what an own image has. */
function wantedArguments({ talos }: StackConfig, { variant, installer }: NodePlan): string[] {
  const listed = installer === undefined ? (talos.kernelArgs[variant] ?? []) : [];
  return listed.flatMap(argumentsIn).filter((one) => !NAMES_NICS.test(one));
}

/** Talos writes `name=` as `name`. */
function argumentsIn(line: string): string[] {
  return line.split(/\s+/).flatMap((one) => one.replace(/^([^=]*)=$/, '$1') || []);
}

/** A value may be a token, so messages have only this. */
function nameOf(argument: string): string {
  return argument.replace(/=.*/, '');
}

/** Those that a kernel with these arguments does not follow. `-name` removes an argument of Talos, and `-name=value` one value. */
function unmet(wanted: string[], running: string[]): string[] {
  const others = running.filter((one) => !wanted.includes(one));
  return wanted.filter((one) =>
    /^-./.test(one) ? others.some((other) => [other, nameOf(other)].includes(one.slice(1))) : !running.includes(one),
  );
}

/**
 * The arguments that an upgrade in place would give GRUB from the configuration, in place of those of the image. Undefined if the
 * machine would boot with those of the image. @param talos the release that runs.
 */
export async function argumentsForGrub(
  client: Pick<TalosCli, 'specs'>,
  address: string,
  configuration: string,
  talos: () => string | Promise<string>,
): Promise<string[] | undefined> {
  const documents = documentsOf(configuration);
  const install = mapping(valueAt(mainDocument(documents), ['machine', 'install']));
  if (install['grubUseUKICmdline'] === true || documents.some(({ kind }) => kind === 'UnattendedInstallConfig'))
    return undefined;
  const [security] = await client.specs(address, 'securitystates');
  if (security?.['bootedWithUKI'] === true) return undefined;
  // From Talos 1.13 on, an upgrade does not pass them on.
  return semver.minor(await talos()) < 13 ? textsIn(install['extraKernelArgs']) : [];
}

/** What makes GRUB boot with the arguments of the stack file after an upgrade in place. */
function patchFor({ wanted: { name }, live, recorded }: Sides): string {
  return semver.minor(live.talos ?? recorded.release.talos) < 12
    ? `a patch with the same arguments in machine.install.extraKernelArgs, and roll that out before ${name} gets another image`
    : 'a patch with machine.install.grubUseUKICmdline: true, and no extraKernelArgs';
}

/** Call for a node that runs the image of the stack file. @throws TalosError. */
export async function missingArguments(
  config: StackConfig,
  talos: Pick<TalosCli, 'readFile'>,
  sides: Sides,
): Promise<ManualChange[]> {
  const { name: node, metal } = sides.wanted;
  const wanted = wantedArguments(config, sides.wanted);
  if (wanted.length === 0) return [];
  const running = argumentsIn(await talos.readFile(sides.recorded.node.address, COMMAND_LINE));
  // Talos in a container uses the kernel of its host.
  const missing = running.length === 0 ? [] : unmet(wanted, running);
  if (missing.length === 0) return [];
  const later = `To apply them with its next upgrade in place, give ${node} ${patchFor(sides)}.`;
  const newVm = command('apply them now, with a new VM', 'roll', '--replace', node);
  return [
    unapplied(
      { node, of: 'image', setting: 'kernel arguments' },
      `${node} has booted without these kernel arguments of its image: ${named(missing.map(nameOf))}.`,
      metal ? person(later) : { ...newVm, text: `${later}\n${newVm.text}` },
    ),
  ];
}

/**
 * Blocks an upgrade in place after which the machine would lack a kernel argument that it has now, or that is new.
 * @param upgrade `configuration` is the one that the machine has when it is upgraded. @throws TalosError.
 */
export async function ignoredArguments(
  { config, talos }: { config: StackConfig; talos: Pick<TalosCli, 'specs' | 'readFile'> },
  sides: Sides,
  upgrade: { configuration: string; imageHas: string[] },
): Promise<Finding[]> {
  const { wanted: node, recorded, live } = sides;
  const wanted = wantedArguments(config, node);
  if (wanted.length === 0) return [];
  const { address } = recorded.node;
  const release = (): string => live.talos ?? recorded.release.talos;
  const extra = await argumentsForGrub(talos, address, upgrade.configuration, release);
  if (!extra) return [];
  const running = argumentsIn(await talos.readFile(address, COMMAND_LINE));
  const arrives = [...extra.flatMap(argumentsIn), ...running.filter((one) => PASSED_ON.test(one))];
  // These are a difference already, and must not keep a release from the node.
  const lostEarlier = unmet(wanted, running).filter((one) => upgrade.imageHas.flatMap(argumentsIn).includes(one));
  const ignored = wanted.filter((one) => !arrives.includes(one) && !lostEarlier.includes(one));
  if (ignored.length === 0) return [];
  const subject = subjectOn(node.name, 'grub');
  const isAccepted = config.rollout.acceptMissing.includes(subject);
  const orNewVm = node.metal ? [] : [`Or give it a new VM: ${proxOps('roll --strategy replace')}`];
  const ways = [
    `Give ${node.name} ${patchFor(sides)}.`,
    ...orNewVm,
    `To continue without them: ${howToAccept([subject])}`,
  ];
  const { blocker, warning } = findingsAbout('node');
  return [
    (isAccepted ? warning : blocker)('kernel-argument-ignored', {
      node: node.name,
      object: 'kernel arguments',
      message: `After an upgrade in place, ${node.name} would boot without these kernel arguments, because its GRUB ignores those of the image: ${named(ignored.map(nameOf))}.`,
      next: person(isAccepted ? 'Nothing to do: rollout.acceptMissing accepts that.' : ways.join('\n')),
    }),
  ];
}
