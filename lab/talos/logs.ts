type LogName = 'kubelet' | 'controller-runtime' | 'machined';

/** Number of lines that a log keeps. */
const CAPACITY = 1000;

/** What `talosctl logs` shows, for one boot. The lab writes only the lines that show how a setting has worked. */
export class ServiceLogs {
  private readonly logs = new Map<string, string[]>([
    ['controller-runtime', []],
    ['machined', []],
    ['kernel', []],
    ['cri', []],
  ]);

  constructor(private readonly now: () => number) {}

  /** @returns undefined for a service that has never run. */
  lines(name: string): readonly string[] | undefined {
    return this.logs.get(name);
  }

  machined(message: string): void {
    this.add('machined', `[talos] ${message}`);
  }

  /** Talos colors the level, also without a terminal. */
  controllerFailed(controller: string, error: string, restartsAfter: number): void {
    const fields = `"component": "controller-runtime", "controller": "${controller}"`;
    this.add(
      'controller-runtime',
      `${this.time()} \u001b[31mERROR\u001b[0m controller failed {${fields}, "error": ${JSON.stringify(error)}}`,
    );
    this.add(
      'controller-runtime',
      `${this.time()} \u001b[35mDEBUG\u001b[0m restarting controller in ${restartsAfter / 1000}s {${fields}}`,
    );
  }

  /** @returns the line, in the format of klog. */
  kubelet(level: 'I' | 'E', pid: number, text: string): string {
    const [, month, day, time] = /-(\d+)-(\d+)T(.*)Z/.exec(this.time())!;
    const line = `${level}${month}${day} ${time}000 ${String(pid).padStart(7)} ${text}`;
    this.add('kubelet', line);
    return line;
  }

  private time(): string {
    return new Date(this.now()).toISOString();
  }

  private add(name: LogName, line: string): void {
    this.logs.set(name, [...(this.logs.get(name) ?? []), line].slice(-CAPACITY));
  }
}
