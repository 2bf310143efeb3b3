import { setImmediate } from 'node:timers/promises';
import { type AddOn, type Installation, RECORD_SUFFIX } from '@prox-ops/operations/addOns/installation';
import * as k8s from '@pulumi/kubernetes';
import * as pulumi from '@pulumi/pulumi';
import type { FirstBuild } from './lifecycle/firstBuild';
import { OwnResource } from './lifecycle/ownResource';
import { awaitOutput } from './lifecycle/hooks';

/** Without a kubeconfig, Pulumi's Kubernetes provider would use the cluster in ~/.kube/config. */
export const NO_CLUSTER = 'apiVersion: v1\nkind: Config\n';

/** Whether an add-on is installed: see operations/src/addOns/installation.ts. States store its type as `Mark`. */
class InstallationRecord extends OwnResource {
  declare readonly status: pulumi.Output<Installation['status'] | undefined>;

  constructor(name: string, inputs: object, opts: pulumi.CustomResourceOptions) {
    const path = '/lifecycle/installationProvider';
    super('installationProvider()', 'Mark', `${name}${RECORD_SUFFIX}`, { ...inputs, status: undefined }, opts, path);
  }

  /**
   * An update with targets skips a new record that is not among them. Its URN then resolves, but its status never does. So a
   * record without a status one turn of the event loop after its URN is not due.
   */
  async isDue(): Promise<boolean> {
    const skipped = awaitOutput(this.urn).then(() => setImmediate(undefined));
    return (await Promise.race([awaitOutput(this.status), skipped])) === 'due';
  }
}

/**
 * The text of the kubeconfig, as an output that depends on no resource. A first build stores the record before a kubeconfig
 * exists. If the second update added that dependency, it would change the state although nothing was edited.
 * @returns an empty text if this update does not know the kubeconfig.
 */
function withoutDependency(kubeconfig: pulumi.Output<string>): pulumi.Output<string> {
  let text: string | undefined;
  // `isSecret` settles after the callback, and also if the callback is skipped for an unknown value.
  const read = pulumi.isSecret(kubeconfig.apply((known) => (text = known)));
  return pulumi.secret(read.then(() => text ?? ''));
}

export interface InstallationsArgs {
  /** Prefix of the names of resources. */
  name: string;
  parent: pulumi.Resource;
  firstBuild: FirstBuild;
  /** Secret. */
  kubeconfig: pulumi.Output<string>;
  /** Its creation waits for the API. */
  provider: pulumi.ProviderResource;
}

/** What the installation of an add-on must know. */
export interface DueInstallation {
  /** For its Helm release. */
  provider: pulumi.ProviderResource;
  /** The update starts an empty etcd. */
  isNewCluster: boolean;
}

/**
 * Declares the resources of an add-on only until it is installed. The provider loads the chart of each declared release in every
 * preview, and after a refresh it would revert the work of Flux or Argo CD.
 */
export class Installations {
  private offline: pulumi.ProviderResource | undefined;

  constructor(private readonly args: InstallationsArgs) {}

  /**
   * @param name of the add-on's resource or component. @param parent of that resource.
   * @param isAdded only for the GitOps tool: the state has nothing of an earlier installation.
   * @returns undefined if this update does not install the add-on.
   */
  async ifDue(
    name: string,
    addOn: AddOn,
    parent: pulumi.Resource,
    isAdded?: Promise<boolean>,
  ): Promise<DueInstallation | undefined> {
    const { firstBuild, kubeconfig, provider } = this.args;
    // The record of a new cluster is stored before etcd starts, so it must not wait for anything that comes later.
    const inNewClusterOr = <T>(value: T, otherwise: () => pulumi.Input<T>): pulumi.Input<T> =>
      pulumi.output(firstBuild.isNow).apply((isNow) => (isNow ? value : otherwise())) as pulumi.Output<T>;
    const inputs = {
      addOn,
      // The record of an existing cluster asks its API. The provider is created only once that answers.
      isNewCluster: inNewClusterOr(true, () => awaitOutput(provider.urn).then(() => false)),
      kubeconfig: inNewClusterOr('', () => withoutDependency(kubeconfig)),
      ...(isAdded && { isAdded: inNewClusterOr(true, () => isAdded) }),
    };
    const record = new InstallationRecord(name, inputs, { parent });
    firstBuild.storeFirst(record);
    const [isNewCluster, isDue] = [await firstBuild.isNow, await record.isDue()];
    if (!isNewCluster && !isDue) return undefined;
    return { isNewCluster, provider: isNewCluster && pulumi.runtime.isDryRun() ? this.offlineProvider() : provider };
  }

  /**
   * The preview of a first build does not know the kubeconfig, so the engine would not ask the usual provider. This one needs no
   * cluster. It loads each chart, and so reports a missing one before the first VM exists.
   */
  private offlineProvider(): pulumi.ProviderResource {
    const { name, parent } = this.args;
    return (this.offline ??= new k8s.Provider(`${name}-charts`, { kubeconfig: NO_CLUSTER }, { parent }));
  }
}
