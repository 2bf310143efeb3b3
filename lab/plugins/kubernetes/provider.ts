import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Difference, Provider, Resource } from '../protocol/provider.js';
import { scalar, text } from '../protocol/read-value.js';
import { equal } from '../protocol/values.js';
import type { PropertyMap } from '../protocol/values.js';
import { readKubeconfig } from '../kubeconfig.js';
import { Cluster, type Settings } from './cluster.js';
import { ReleaseResource } from './release.js';
import { ObjectResource } from './resource.js';

const RELEASE = 'kubernetes:helm.sh/v3:Release';

/** The Kubernetes provider, with server-side apply. */
export class KubernetesProvider implements Provider {
  readonly name = 'kubernetes';
  readonly version = '4.34.2';

  private configured: Cluster | Error = new Error('kubernetes: the provider is not configured');
  private readonly object = new ObjectResource(() => this.cluster());
  private readonly release = new ReleaseResource(
    () => this.cluster(),
    () => this.configured instanceof Cluster,
  );

  /** Another cluster replaces the provider and all of its resources. Other settings only update it. */
  diffConfig(olds: PropertyMap, news: PropertyMap): Difference {
    const keys = new Set([...Object.keys(olds), ...Object.keys(news)]);
    const changed = [...keys].filter((key) => !equal(olds[key], news[key]));
    return { changes: new Map(), plainKeys: changed, replaces: changed.filter((key) => key === 'clusterIdentifier') };
  }

  configure(config: PropertyMap): void {
    if (scalar(config['enableServerSideApply']) === 'false')
      throw new Error("kubernetes: the lab's plugin has only server-side apply");
    const isOn = (name: keyof Settings): boolean => scalar(config[name]) === 'true';
    try {
      const { client } = readKubeconfig(text(config['kubeconfig']));
      this.configured = new Cluster(client, {
        enableConfigMapMutable: isOn('enableConfigMapMutable'),
        skipUpdateUnreachable: isOn('skipUpdateUnreachable'),
        upsertExistingObjects: isOn('upsertExistingObjects'),
      });
    } catch (error) {
      // As in the real provider, an invalid kubeconfig is an error only when a resource needs the cluster.
      this.configured = error as Error;
      return;
    }
    // The real provider writes this file for Helm, and never removes it.
    writeFileSync(join(tmpdir(), `kubeconfig${randomInt(2 ** 32)}`), text(config['kubeconfig']), { mode: 0o600 });
  }

  /** Any kind: kubernetes:core/v1:Namespace, kubernetes:apps/v1:Deployment, kubernetes:example.com/v1:Widget. */
  resource(type: string): Resource {
    return type === RELEASE ? this.release : this.object;
  }

  private cluster(): Cluster {
    if (this.configured instanceof Cluster) return this.configured;
    throw new Error(`configured Kubernetes cluster is unreachable: ${this.configured.message}`);
  }
}
