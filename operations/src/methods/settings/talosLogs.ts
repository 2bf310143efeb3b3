import { TalosError } from '../../clients/talos.js';
import { onError } from '../../runtime/errors.js';
import type { Step } from '../../step/step.js';

/** Controllers of Talos that put settings into effect. Others also fail for a while when an API server restarts. */
const CONTROLLER_FAILS =
  /controller failed.*"controller": ?"((?:runtime\.Kernel|network\.\w+Spec|k8s\.KubeletSpec|cri\.|files\.)\w+)"/;
const KUBELET_ENDS = /"command failed"|^Error: /;

/** The logs in which a wrong setting shows, with the lines that are about a failure. */
const FAILURES: [log: string, line: RegExp][] = [
  ['kubelet', KUBELET_ENDS],
  ['controller-runtime', CONTROLLER_FAILS],
  ['machined', /retrying error|task \w+ .*failed/],
  ['dns-resolve-cache', /\b(ERROR|WARN)\b/],
];

/** Talos starts a failed kubelet again after 5 s, and a failed controller after a pause that grows from 0.5 s. */
const FAILS_FOR_GOOD = { kubelet: 3, apiServer: 3, controller: 5 };
const QUOTED = 3;
const LONGEST_QUOTE = 500;
/** The cause of a failed pull comes after several of them. */
const DIGEST = /(sha256:\w{4})\w{60}/g;

/** The failures that a machine has logged since a moment. */
export class NewFailures {
  /** Its log is that of one container, so it shows only the latest end. */
  private readonly apiServerEnds = new Set<string>();

  private constructor(private readonly old: ReadonlySet<string>) {}

  static async fromNow(step: Step): Promise<NewFailures> {
    return new NewFailures(new Set(await failuresIn(step, logsOf(step))));
  }

  /** @throws Error with what fails again and again, so that waiting does not help. */
  async assertNoneLasts(step: Step): Promise<void> {
    const [kubelet, controllers, apiServer] = await Promise.all([
      this.read(step, FAILURES.slice(0, 1)),
      this.read(step, FAILURES.slice(1, 2)),
      this.read(step, apiServerLog(step)),
    ]);
    if (kubelet.length >= FAILS_FOR_GOOD.kubelet) throw new Error('Its kubelet does not start with them.');
    for (const line of apiServer.slice(-1)) this.apiServerEnds.add(line);
    if (this.apiServerEnds.size >= FAILS_FOR_GOOD.apiServer)
      throw new Error('Its API server does not start with them.');
    const names = controllers.flatMap((line) => CONTROLLER_FAILS.exec(line)?.[1] ?? []);
    const name = names.find((one) => names.filter((other) => other === one).length >= FAILS_FOR_GOOD.controller);
    if (name) throw new Error(`Talos cannot put them into effect (${name} keeps failing).`);
  }

  /** The last line of each log, for a message. The logs that are closest to a setting come first. */
  async quotes(step: Step): Promise<string[]> {
    const logs = await Promise.all(logsOf(step).map((log) => this.read(step, [log])));
    const lines = logs.flatMap((all) => all.at(-1) ?? []);
    return lines.slice(0, QUOTED).map((line) => step.redact(line).replace(DIGEST, '$1…').slice(0, LONGEST_QUOTE));
  }

  private async read(step: Step, logs: typeof FAILURES): Promise<string[]> {
    return (await failuresIn(step, logs)).filter((line) => !this.old.has(line));
  }
}

function logsOf(step: Step): typeof FAILURES {
  return [...apiServerLog(step), ...FAILURES];
}

function apiServerLog({ node }: Step): typeof FAILURES {
  if (node.role !== 'controlplane') return [];
  return [[`kube-system/kube-apiserver-${node.name}:kube-apiserver`, /(^|\bstderr F )Error: |"command failed"/]];
}

/** A log that cannot be read has none: the other checks notice a machine that does not answer. */
async function failuresIn({ session, node }: Step, logs: typeof FAILURES): Promise<string[]> {
  const read = async ([log, failure]: (typeof FAILURES)[number]): Promise<string[]> => {
    const lines = await session.talos.logs(node.address, log).catch(onError([TalosError], (): string[] => []));
    return lines.filter((line) => failure.test(line));
  };
  return (await Promise.all(logs.map(read))).flat();
}
