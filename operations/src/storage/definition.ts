import type { V1Taint } from '@kubernetes/client-node';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { Pod, Volume, VolumeClaim } from '../clients/kubernetesObjects.js';
import type { Check, CheckRound } from '../cluster/check.js';
import type { ClusterView } from '../cluster/view.js';
import type { Finding, FindingWith } from '../runtime/findings/finding.js';
import type { Read } from '../runtime/read.js';
import type { GuardSettings, SettingStore, StorageReader, StorageSession } from './backend.js';

/**
 * All that prox-ops asks about one storage system. The `index.ts` of its folder exports it, and `systems/storage.ts` lists it.
 * Its first three members protect the last copy of a volume.
 */
export interface StorageDefinition {
  /** As in its `StorageSystem` and its settings. Leases store it, so do not change it. */
  name: string;
  parts: StorageParts;
  read: StorageReader;
  /** Needed if its `StorageSystem` has `settings`. */
  settings?: SettingStore;
  checks?: StorageChecks;
  /** Absent: Kubernetes shows all that prox-ops asks. */
  api?: StorageApi;
  /** Called before a node gets a taint. @throws if the system would then give up the node's copies. */
  refuseTaint?: (kubernetes: Kubernetes, node: string, taint: V1Taint) => Promise<void>;
}

/** A pod matches if it has any of these labels. */
export type PodLabels = Readonly<Record<string, RegExp>>;

/** The objects by which a storage system is recognized in Kubernetes. */
export interface StorageParts {
  /** The CSI drivers whose volumes it checks. */
  drivers: RegExp;
  /** Its own pods. */
  pods: PodLabels;
  /** Its directories, unless it is configured otherwise. What its own pods keep there is not an application's data. */
  directories: RegExp;
  /** Pods that it binds to their node, and recreates when the node is back. */
  daemons?: PodLabels;
  /** Pods whose budget it changes after the cordon, if the data allows that. See `StorageSystem.drainHold`. */
  guardedPods?: PodLabels;
  /** The names of the budgets that it deletes once none of its volumes is attached. */
  budgetsWhileAttached?: readonly string[];
  /** The names under which it writes labels and annotations of nodes. */
  fieldManagers?: RegExp;
  /** Pods that a client needs until it has unmounted its volume, so the drain evicts them last. */
  servers?: {
    pods: PodLabels;
    /** Those among `pods` that serve this volume, by kind. */
    of: (volume: NonNullable<Volume['spec']>, pods: readonly Pod[]) => Pod[][];
  };
  /** Whether its own daemons keep their data on this claim. It judges that data itself. */
  ownsClaim?: (claim: VolumeClaim) => boolean;
}

/** The health checks of a system. Each one is skipped in a cluster without that system. */
export interface StorageChecks {
  /** Runs before a drain, after a change, and in `health` and `verify`. */
  always?: Check;
  onlyBeforeDrain?: Check;
  onlyInVerify?: Check;
  /** Its share of the check `storage`. */
  part?: HealthPartReader;
  /** The same before a drain. The check after the change ignores these problems, so a fault must not be among them. */
  partBeforeDrain?: HealthPartReader;
}

/** @returns undefined if the cluster does not have the system. */
type HealthPartReader = (round: CheckRound) => Promise<HealthPart | undefined>;

export interface HealthPart {
  /** What was checked. */
  name: string;
  problems: Finding[];
}

/** The API that a system has besides Kubernetes. */
export interface StorageApi {
  isGuarded: (settings: GuardSettings) => boolean;
  /** Never throws. @returns undefined if the cluster does not have the system. */
  report: (view: ClusterView) => Promise<StorageApiReport | undefined>;
  /** How many replicas a node has. It needs no view of the cluster. */
  countReplicas: (session: StorageSession, node: string) => Promise<number>;
}

/** What such an API says about the health of its system. Node names are in lower case, as in Kubernetes. */
export interface StorageApiReport {
  system: string;
  /** What was asked, like `LINSTOR's controller`. It is the `object` of the cause if there was no answer. */
  api: string;
  state: Read<{
    /** Each as text. */
    faultyReplicas: string[];
    /** Nodes with which the system does not work now. */
    unconnectedNodes: string[];
    /** Those of them that do not answer at all. */
    offlineNodes: string[];
  }>;
  /** What is broken, each with its way out. @param away nodes that are expected to be offline. */
  causes: (away: readonly string[]) => FindingWith<'code' | 'message' | 'next' | 'cause'>[];
}
