import { TalosError } from '../clients/talos.js';
import type { Step } from '../lifecycle/step.js';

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
const FAILS_FOR_GOOD = { kubelet: 3, controller: 5 };
const QUOTED = 3;
const LONGEST_QUOTE = 400;

/** The failures that a machine has logged since a moment. */
export class NewFailures {
  private constructor(private readonly old: ReadonlySet<string>) {}

  static async fromNow(step: Step): Promise<NewFailures> {
    return new NewFailures(new Set(await failuresIn(step, logsOf(step))));
  }

  /** What fails again and again, so that waiting does not help. Undefined if nothing does. */
  async lasting(step: Step): Promise<string | undefined> {
    const [kubelet, controllers] = await Promise.all([
      this.read(step, FAILURES.slice(0, 1)),
      this.read(step, FAILURES.slice(1, 2)),
    ]);
    if (kubelet.length >= FAILS_FOR_GOOD.kubelet) return 'its kubelet does not start';
    const names = controllers.flatMap((line) => CONTROLLER_FAILS.exec(line)?.[1] ?? []);
    const name = names.find((one) => names.filter((other) => other === one).length >= FAILS_FOR_GOOD.controller);
    return name && `Talos cannot put them into effect (${name} keeps failing)`;
  }

  /** The last line of each log, for a message. The logs that are closest to a setting come first. */
  async quotes(step: Step): Promise<string[]> {
    const logs = await Promise.all(logsOf(step).map((log) => this.read(step, [log])));
    const lines = logs.flatMap((all) => all.at(-1) ?? []);
    return lines.slice(0, QUOTED).map((line) => step.redact(line).slice(0, LONGEST_QUOTE));
  }

  private async read(step: Step, logs: typeof FAILURES): Promise<string[]> {
    return (await failuresIn(step, logs)).filter((line) => !this.old.has(line));
  }
}

function logsOf({ node }: Step): typeof FAILURES {
  if (node.role !== 'controlplane') return FAILURES;
  return [[`kube-system/kube-apiserver-${node.name}:kube-apiserver`, /\bError: |"command failed"/], ...FAILURES];
}

/** A log that cannot be read has none: the other checks notice a machine that does not answer. */
async function failuresIn({ session, node }: Step, logs: typeof FAILURES): Promise<string[]> {
  const read = async ([log, failure]: (typeof FAILURES)[number]): Promise<string[]> => {
    try {
      return (await session.talos.logs(node.address, log)).filter((line) => failure.test(line));
    } catch (error) {
      if (error instanceof TalosError) return [];
      throw error;
    }
  };
  return (await Promise.all(logs.map(read))).flat();
}
