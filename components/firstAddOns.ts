import { bootstrapRelease } from '@prox-ops/operations/addOns/firstRelease';
import * as pulumi from '@pulumi/pulumi';
import { entryId, readEntry, type Content, type FileProblems } from '../config/addOns/bootstrap';
import { ConfigError } from '../config/problem';
import type { BootstrapEntry } from '../config/shapes/bootstrap';
import { after, resolved } from './after';
import { Component } from './component';
import { installOnce } from './firstRelease';
import { Mark, type FirstBuild } from './lifecycle/firstBuild';
import { withoutDecrypted } from '../config/reading/sops';
import type { KubernetesGuards } from './lifecycle/kubernetesGuards';
import type { OwnedArgs } from './ownedObjects';

export interface FirstAddOnsArgs extends OwnedArgs {
  entries: BootstrapEntry[];
  firstBuild: FirstBuild;
  guards: KubernetesGuards;
  /** The installation waits for them. With `cni: none` they have joined before they are Ready, so an entry can be the CNI. */
  nodes: pulumi.Resource[];
  /** Seconds for each chart. */
  timeout: number;
}

/**
 * Installs the manifests and charts of `prox-ops:bootstrap` once, one after the other. From then on they belong to the
 * GitOps tool. The state has nothing of a manifest but its path.
 */
export class FirstAddOns extends Component<FirstAddOnsArgs> {
  /** Resolves when the last entry is installed. */
  readonly done: pulumi.Output<unknown>;

  constructor(name: string, args: FirstAddOnsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:addons:Bootstrap', name, args, opts);
    let last: pulumi.Output<unknown> = pulumi.output('');
    for (const [index, entry] of args.entries.entries()) {
      const before = last;
      const isDue = args.firstBuild.includes(`${name}-${entryId(entry)}-due`, this);
      last = pulumi
        .all([isDue, args.firstBuild.isNow])
        .apply(([due, isNow]) => (due ? this.install(entry, index, isNow, before).urn : before));
    }
    this.done = last;
    this.registerOutputs({});
  }

  private install(
    entry: BootstrapEntry,
    index: number,
    isNow: boolean,
    before: pulumi.Output<unknown>,
  ): pulumi.Resource {
    const { guards, nodes, object, timeout } = this.args;
    const id = entryId(entry);
    const name = `${this.prefix}-${id}`;
    const options = { parent: this, dependsOn: after(nodes, [resolved(before)]) };
    const read = (): Content => required(readEntry(entry, index, pulumi.getRootDirectory()));
    // A preview of the first build finds every problem. Later updates need neither the file nor its key.
    if (isNow) read();
    const { manifest, chart = '', version = '', wait = true } = entry;
    if (manifest !== undefined)
      return new Mark(name, true, { ...options, hooks: guards.manifest(id, () => read().objects, withoutDecrypted) });
    const release = bootstrapRelease(entry.name ?? '', entry.namespace ?? '');
    const found = readEntry(entry, index, pulumi.getRootDirectory());
    const values = found.isEncrypted ? pulumi.secret(found.values) : found.values;
    const hooks = guards.chart(id, release, () => void required(found));
    const settings = { createNamespace: true, skipAwait: !wait, timeout };
    return installOnce(name, release, { chart, version, values }, { ...object, ...options, hooks }, settings);
  }
}

function required(found: Content & FileProblems): Content {
  const problems = [...found.problems, ...found.undecrypted];
  if (problems.length > 0) throw new pulumi.RunError(new ConfigError(problems).message);
  return found;
}
