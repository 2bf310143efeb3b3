import { type ActiveFault, FAULTS, FaultError, type FaultName, type Faults } from '../world/faults.js';
import { PRIVILEGES } from '../proxmox/access/privileges.js';
import { EXIT, LabError } from './errors.js';
import { didYouMean } from './suggest.js';

/** Sets and clears faults by name. Suggests similar names when a name is unknown. */
export class FaultDesk {
  constructor(
    private readonly faults: Faults,
    private readonly names: {
      /** Nodes that exist or are expected. */
      nodes: () => string[];
      hosts: () => string[];
    },
  ) {}

  list(): ActiveFault[] {
    return this.faults.list();
  }

  /** @param count how many times the fault occurs. @throws LabError for an unknown name, with similar ones. */
  set(name: string, subject = '', count = Infinity): void {
    const fault = knownFault(name);
    const { scope } = FAULTS[fault];
    // This fault can also name the workload whose pod it holds: NODE/WORKLOAD.
    const named = fault === 'pod-never-terminates' ? subject.replace(/\/.*/, '') : subject;
    if (scope !== 'none' && subject !== '') this.checkSubject(named, scope);
    try {
      this.faults.set(fault, subject, count);
    } catch (error) {
      throw error instanceof FaultError ? new LabError(error.message, EXIT.usage) : error;
    }
  }

  /** @returns the cleared faults. @throws LabError when the named fault is not active. */
  clear(name?: string, subject?: string): ActiveFault[] {
    const fault = name === undefined ? undefined : knownFault(name);
    const cleared = this.faults
      .list()
      .filter(
        (one) => (fault === undefined || one.name === fault) && (subject === undefined || one.subject === subject),
      );
    if (fault !== undefined && cleared.length === 0) {
      const active = this.faults.list().map((one) => `${one.name} ${one.subject}`.trim());
      const found = active.length === 0 ? 'none' : active.join(', ');
      throw new LabError(`fault '${`${fault} ${subject ?? ''}`.trim()}' is not active; active: ${found}`, EXIT.usage);
    }
    this.faults.clear(fault, subject);
    return cleared;
  }

  private checkSubject(subject: string, scope: 'node' | 'host' | 'privilege'): void {
    const known = { node: this.names.nodes, host: this.names.hosts, privilege: () => PRIVILEGES }[scope]();
    if (known.includes(subject)) return;
    const near = didYouMean(subject, known);
    const list = near === '' ? `; known: ${known.join(', ') || 'none yet'}` : near;
    throw new LabError(`unknown ${scope} '${subject}'${list}`, EXIT.usage);
  }
}

function knownFault(name: string): FaultName {
  if (name in FAULTS) return name as FaultName;
  const near = didYouMean(name, Object.keys(FAULTS));
  throw new LabError(`unknown fault '${name}'${near || '. To list all, run: npx prox-ops lab fault list'}`, EXIT.usage);
}
