import { type EarlierRecord, withStatus } from '../migrations/stateAddOns.js';
import { UNKNOWN } from './diff.js';
import { realClock } from '../runtime/time/clock.js';
import { realProcesses } from '../runtime/processes/processes.js';
import { adminRequests } from '../addOns/firstManifest.js';
import { decideInstallation, type Installation, type InstallationRequest } from '../addOns/installation.js';
import { type InstalledFacts, installedFacts } from '../addOns/installedFacts.js';

export interface InstallationInputs extends InstallationRequest {
  /** Of the administrator. Empty for a new cluster. The state does not keep it. */
  kubeconfig: string;
}

interface StoredInstallation extends Partial<Installation>, EarlierRecord {
  /** The GitOps tool. A record of another one does not count. */
  tool?: string;
}

interface InstallationProvider {
  check(olds: StoredInstallation | undefined, news: InstallationInputs): Promise<{ inputs: StoredInstallation }>;
  diff(id: string, olds: StoredInstallation, news: StoredInstallation): Promise<{ changes: boolean }>;
  create(inputs: StoredInstallation): Promise<{ id: string; outs: StoredInstallation }>;
  update(id: string, olds: StoredInstallation, news: StoredInstallation): Promise<{ outs: StoredInstallation }>;
  delete(): Promise<void>;
}

/** Milliseconds. The engine plans no other resource meanwhile. */
const REQUEST_TIMEOUT = 10_000;

/**
 * Records whether an add-on is installed. `check` decides, because a preview runs it, too, and shows its result to the program.
 * States store the path of this file and the name of this function, so neither may change.
 */
export function installationProvider(connect = connectAsAdmin): InstallationProvider {
  realProcesses.endWithEngine();
  return {
    check: async (olds, { kubeconfig, ...request }) => {
      const { addOn } = request;
      const tool = addOn.kind === 'gitops' ? addOn.tool : undefined;
      const isOtherTool = olds?.tool !== undefined && olds.tool !== tool;
      const facts = ['', UNKNOWN].includes(kubeconfig) ? undefined : await connect(kubeconfig);
      const decided = isOtherTool
        ? await decideInstallation({ ...request, isAdded: true }, undefined, facts)
        : await decideInstallation(request, recordIn(olds ?? {}), facts);
      return { inputs: { ...decided, ...(tool && { tool }) } };
    },
    diff: (_id, olds, news) => Promise.resolve({ changes: olds.status !== news.status || olds.tool !== news.tool }),
    create: (inputs) => Promise.resolve({ id: 'mark', outs: inputs }),
    update: (_id, _olds, news) => Promise.resolve({ outs: news }),
    delete: () => Promise.resolve(),
  };
}

async function connectAsAdmin(kubeconfig: string): Promise<InstalledFacts> {
  return installedFacts(await adminRequests(kubeconfig, REQUEST_TIMEOUT), realClock);
}

function recordIn(stored: StoredInstallation): Installation | undefined {
  const { status, notice } = withStatus(stored);
  return status && { status, ...(notice !== undefined && { notice }) };
}
