import { readFileSync, statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { withNext } from '@prox-ops/operations/runtime/words';
import { type CommandError, StoppedBeforeChange } from '../../run/exit';

const NEXT = withNext(
  'The current steps may be half done.',
  'run the same command again, it continues from there.',
  ' ',
);

/** The message of `engineCommand` when a signal ended the CLI. */
export function endedBy(command: string, signal: NodeJS.Signals): string {
  return `pulumi ${command} was ended by ${signal}`;
}

const ENGINE_ENDED = /pulumi \S+ was ended by (SIG\w+)/;
/** The engine's message when a provider crashed. The provider's whole output follows. */
const PROVIDER_ENDED = /Detected that (\S+) exited prematurely/;
/** The error of each call to a provider that has crashed. A step may report the same about a machine, but not at the start. */
const CALL_BROKEN = /^(?:\w+ing \S+: )?rpc error: code = Unavailable/;

/** Go lists the errors of a provider, with the URN of the resource: `1 error occurred:\n\t* creating urn:...::NAME: ...`. */
const LIST_OF_ONE = /\b1 error occurred:\s+\* /g;
const ACTION_ON_URN = /\b((?:creat|updat|delet|read)ing )urn:pulumi:\S+::([\w.-]+)/g;
/** The provider's error for a task of Proxmox, whose id has the host, the action and the VM. */
const FAILED_TASK =
  /^(?:\w+ing \S+: )?VM (\w+): task "UPID:([^:]+):(?:[^:]*:){4}(\d+):[^"]*" failed to complete with exit code: /;
/** Of our checks that run before or after a resource is changed. */
const HOOK = /\b(?:before|after) hook "[^"]+" failed: /g;
/** The engine adds this when a failure has cancelled the policies that it was still running. */
const CANCELLED_POLICY = /failed to run (remediation|policy): .*context canceled/;

/** The Kubernetes provider loads the chart of an add-on that is due. */
const NO_CHART =
  /\S*Release resource '\S+-add-ons-(cilium|gitops-tool|bootstrap-chart)[^']*': property chart value \{?([^\s}]*)\}? has a problem: ([^]*); check the chart name[^]*/;
const CHART_KEYS: Record<string, string> = {
  cilium: 'Check chart and version in prox-ops:cilium.',
  'gitops-tool': 'Check that this machine reaches its registry.',
  'bootstrap-chart': 'Check chart and version of its entry in prox-ops:bootstrap.',
};

/** The engine advises to remove the protection. The next update would then delete every node. */
const PROTECTED_SECRETS = /talos:machine\/secrets:Secrets::([\w.-]+)[^]*To unprotect the resource/;

/** The Talos provider asks the factory from this machine. */
const NO_SCHEMATIC = /failed to (?:create|update) schematic:?\s*([^]*)/;
/** The Proxmox provider lets the host ask for the size of an image, and then download it. */
const NO_IMAGE = /(?:error in GetQueryURLMetadata|Could not download file '[^']*', unexpected error): ([^]*)/;

const REFUSED_TOKEN = /received an HTTP 401 response/;

/** The engine reports that error twice: once with this summary at its end. */
const IMAGE_SUMMARY = /: Error (?:downloading file from url|initiating file download)$/;
const DOWNLOAD_TASK = /^[^"]*task "UPID:([^:]+):[^"]*" failed to complete with exit code: /;
/** The last line of a task's log repeats its exit code. */
const TASK_ERROR = /\s+TASK ERROR: .*/;

/** Whether the error of the Talos provider says that the machine has got its configuration, and has found it invalid. */
export function isRejectedByTalos(message: string): boolean {
  return message.includes('rpc error: code = InvalidArgument');
}

/** The Proxmox provider reports it as a failure of whatever it was doing. */
function withTokenAdvice(message: string): string {
  if (!REFUSED_TOKEN.test(message)) return message;
  return (
    'Proxmox has refused the API token (HTTP 401), so it was deleted or has expired. Save the current token in the ' +
    'private folder, in PROXMOX_VE_API_TOKEN or as the secret proxmoxToken, and run the same command again.'
  );
}

/** The providers' errors name neither the image factory, nor who has asked it. */
function withImageAdvice(message: string): string {
  const schematic = NO_SCHEMATIC.exec(message)?.[1];
  if (schematic !== undefined)
    return /HTTP 400|invalid schematic/.test(schematic)
      ? `The image factory refuses to build the Talos image (${schematic}). Correct talos.extensions, talos.kernelArgs or talos.customization in the stack file.`
      : `The Talos image cannot be built, because the request to the image factory failed (${schematic}). ` +
          'Check that this machine reaches the factory (talos.imageFactory). If it is down, try again later.';
  const download = NO_IMAGE.exec(message)?.[1];
  if (download === undefined) return message;
  const why = download.replace(IMAGE_SUMMARY, '').replace(DOWNLOAD_TASK, 'on $1: ').replace(TASK_ERROR, '');
  return (
    `Proxmox could not download a Talos image (${why}). Check that the host has space for it, and reaches the ` +
    'image factory (talos.imageFactory) or the server of your own image. If that is down, try again later.'
  );
}

/** The engine reports it for each step whose result it could not save. */
const FULL_DISK = /snapshot[^]*write (.+?)\/\.pulumi\/stacks\/.*: (?:no space left on device|disk quota exceeded)/;

function withAdvice(message: string): string {
  const full = FULL_DISK.exec(message)?.[1];
  if (full !== undefined)
    return `Pulumi could not save the state, because the disk of ${full} is full. The last whole state is kept. Free some space there.`;
  const secrets = PROTECTED_SECRETS.exec(message)?.[1];
  if (secrets !== undefined)
    return (
      `This change is refused, because it would delete the Talos secrets (${secrets}), which every node needs. ` +
      'Undo it. If you have changed cluster.name, set it back: a cluster cannot be renamed.'
    );
  const [, addOn, chart, why] = NO_CHART.exec(message) ?? [];
  if (addOn === undefined) return message;
  return `The Helm chart ${chart} cannot be loaded (${why}). ${CHART_KEYS[addOn]} If the registry is down, try again later.`;
}

function withoutFrame(message: string): string {
  const inner = message.replaceAll(LIST_OF_ONE, '').replaceAll(ACTION_ON_URN, '$1$2').replaceAll(HOOK, '');
  return inner.trim().replace(FAILED_TASK, 'Proxmox could not $1 VM $3 on $2: ');
}

/**
 * @param directory in which the CLI ran.
 * @returns a clear error if the CLI could not decrypt the stack's secrets; it has changed nothing then.
 */
export function passphraseProblem(
  output: string,
  environment: NodeJS.ProcessEnv,
  directory: string,
): CommandError | undefined {
  const wrong = output.includes('incorrect passphrase');
  if (!wrong && !output.includes('passphrase must be set')) return undefined;
  const variables = 'PULUMI_CONFIG_PASSPHRASE or PULUMI_CONFIG_PASSPHRASE_FILE';
  // The CLI reads the variables in this order.
  const used =
    environment.PULUMI_CONFIG_PASSPHRASE === undefined
      ? `${environment.PULUMI_CONFIG_PASSPHRASE_FILE ?? 'the file'} (PULUMI_CONFIG_PASSPHRASE_FILE)`
      : 'PULUMI_CONFIG_PASSPHRASE';
  return new StoppedBeforeChange(
    wrong
      ? `The passphrase in ${used} is not the one that encrypted this stack's secrets.${hiddenCharacters(environment, directory)}`
      : `This stack's secrets cannot be read without their passphrase. Set ${variables}.`,
  );
}

/** What an editor does not show of the passphrase's file, and Pulumi takes for a part of the passphrase. */
function hiddenCharacters(environment: NodeJS.ProcessEnv, directory: string): string {
  const { PULUMI_CONFIG_PASSPHRASE: phrase, PULUMI_CONFIG_PASSPHRASE_FILE: file = '' } = environment;
  const path = resolve(directory, file);
  // A pipe was read already, and would block.
  const text = orUndefined(() => (phrase === undefined && statSync(path).isFile() ? readFileSync(path, 'utf8') : ''));
  const save = 'Save it as UTF-8 without a byte order mark.';
  if (text?.includes('\0')) return ` The file has UTF-16, which Pulumi does not decode. ${save}`;
  if (!text?.startsWith('\ufeff')) return '';
  return ` The file begins with a byte order mark (BOM), which Pulumi takes for a part of the passphrase. ${save}`;
}

/** Replaces the many messages about a killed engine or provider with one line that names the next step. */
export function plainFailure(reported: string[], cause: string): string[] {
  const causes = reported.filter((message) => !CANCELLED_POLICY.test(message));
  const messages = (causes.length > 0 ? causes : reported)
    .map(withoutFrame)
    .map(withTokenAdvice)
    .map(withImageAdvice)
    .map(withAdvice);
  const engine = ENGINE_ENDED.exec(cause)?.[1];
  const provider = messages.map((message) => PROVIDER_ENDED.exec(message)?.[1]).find((path) => path !== undefined);
  const broken = messages.some((message) => CALL_BROKEN.test(message));
  const others = messages.filter((message) => !PROVIDER_ENDED.test(message) && !CALL_BROKEN.test(message));
  if (engine !== undefined) return [...others, `The Pulumi engine was ended by ${engine}. ${NEXT}`];
  if (provider === undefined && !broken) return messages;
  const who = provider === undefined ? 'A provider' : `The provider ${basename(provider)}`;
  return [...others, `${who} ended in the middle of the update. ${NEXT}`];
}
