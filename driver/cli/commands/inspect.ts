import { omit } from 'es-toolkit/object/omit';
import { apiServersOf } from '@prox-ops/operations/clients/apiServers';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import semver from 'semver';
import { sayResult, warn } from '../../../tools/print';
import { provideTalosctl } from '../../engine/access/talosctl';
import { findKubeconfig, findTalosconfig, type CredentialOptions } from '../../features/inspect/credentials';
import { inspectCluster, type Outlook, type TargetReleases } from '../../features/inspect/inspect';
import { inspectionText } from '../../features/inspect/view';
import { CommandError, ExitCode } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { publishedFindings } from '../../run/publishedFindings';
import { realClients } from '../../engine/access/ports';

export interface InspectOptions extends CredentialOptions, TargetReleases {
  json?: boolean;
}

/** Version of the output of `--json`. Increase it when the meaning of a field changes. */
const JSON_VERSION = 1;
/** Milliseconds. A person waits, and a wrong address is more likely than a VIP that moves. */
const RETRY_FOR = 3_000;

/** `prox-ops inspect`: the preflight for a cluster that has no project. Nothing that it imports may load Pulumi. */
export async function inspectCommand(options: InspectOptions): Promise<ExitCode> {
  const target = targetOf(options);
  const kubeconfig = findKubeconfig(options);
  const talosconfig = findTalosconfig(options);
  await provideTalosctl();
  const { context } = kubeconfig;
  warn(`Reading ${context} with the Talos context ${talosconfig.context} …`);
  const kubernetes = realClients.kubernetes(kubeconfig.text, RETRY_FOR);
  const talos = realClients.talos(talosconfig.text);
  const apiServers = apiServersOf(kubernetes, talos, () => Promise.resolve(kubeconfig.text));
  const clients = { kubernetes, talos, apiServers };
  const found = secrets.clean(await inspectCluster(clients, target, realClock, JSON.parse(talosconfig.text)));
  const json = {
    version: JSON_VERSION,
    context,
    ...found,
    inPlace: outlookJson(found.inPlace),
    replacement: outlookJson(found.replacement),
  };
  sayResult(options, json, inspectionText(context, found));
  return found.inPlace.ready ? ExitCode.ok : ExitCode.blocked;
}

function outlookJson(outlook: Outlook): object {
  const lost = outlook.lost.map(({ next, ...copy }) => ({ ...omit(copy, ['uid', 'machine']), remedy: next.text }));
  return { ...outlook, lost, ...publishedFindings([...outlook.blockers, ...outlook.warnings]) };
}

function targetOf(options: TargetReleases): TargetReleases {
  const target: TargetReleases = {};
  for (const part of ['talos', 'kubernetes'] as const) {
    const typed = options[part];
    if (typed === undefined) continue;
    const version = semver.valid(/^v?\d+\.\d+$/.test(typed) ? `${typed}.0` : typed);
    if (version === null) throw new CommandError(`--${part}: expected a release like v1.13 or v1.13.2, found ${typed}`);
    target[part] = `v${version}`;
  }
  return target;
}
