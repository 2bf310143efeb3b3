import { setTimeout } from 'node:timers/promises';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import * as pulumi from '@pulumi/pulumi';
import { OwnResource } from './ownResource';
import { resourceHook } from './hooks';

/** Milliseconds. The engine creates no mark while the hook has its only worker, or after another resource has failed. */
const MARKS_WITHIN = 30_000;

/** A fact that only the state has. Once it is set, it stays set. */
export class Mark extends OwnResource {
  declare readonly isSet: pulumi.Output<boolean>;

  constructor(name: string, isSet: pulumi.Input<boolean>, opts: pulumi.CustomResourceOptions) {
    super('markProvider()', 'Mark', name, { isSet }, opts, '/lifecycle/markProvider');
  }
}

/**
 * Finds out whether this update starts an empty etcd. A program cannot read its state, but the engine runs the hook only
 * then: not for a cluster that exists, was adopted, or comes from a snapshot.
 */
export class FirstBuild {
  /** For the bootstrap of etcd. */
  readonly hooks: pulumi.ResourceHookBinding;
  readonly isNow: Promise<boolean>;
  private settle: (isNow: boolean) => void = () => undefined;
  private readonly stored: Promise<unknown>[] = [];

  constructor() {
    this.isNow = new Promise((resolve) => (this.settle = resolve));
    const note = async (): Promise<void> => {
      this.settle(runContext().scope?.restoresEtcd !== true);
      // If this update fails later, the next one must know what is left to do.
      await Promise.race([Promise.all(this.stored), setTimeout(MARKS_WITHIN, undefined, { ref: false })]);
    };
    this.hooks = { beforeCreate: [resourceHook('cluster-is-new', note, { onDryRun: true })] };
  }

  /** @param bootstrap the resource that has the hooks. */
  follow(bootstrap: pulumi.Resource): void {
    bootstrap.urn.apply(() => this.settle(false));
  }

  /** In a first build, etcd is started only when the state has this resource. */
  storeFirst(record: pulumi.Resource): void {
    this.stored.push(new Promise((resolve) => record.urn.apply(resolve)));
  }

  /** Whether the program has described `name` ever since the first build. */
  includes(name: string, parent: pulumi.Resource): pulumi.Output<boolean> {
    const mark = new Mark(name, this.isNow, { parent });
    this.storeFirst(mark);
    // A preview does not know the output of a new mark.
    return pulumi.output(this.isNow).apply((isNow) => (isNow ? pulumi.output(true) : mark.isSet));
  }
}
