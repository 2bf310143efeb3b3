import * as pulumi from '@pulumi/pulumi';

type Dependencies = pulumi.Input<pulumi.Input<pulumi.Resource>[]>;

/**
 * Returns the resources once all of `first` exist. These must not become dependencies in the state: an update of one node
 * does not have them, and the engine would write a state that refers to missing resources. For example, a failed chart of
 * the first CNI stops the update before each node waits for its timeout.
 */
export function after(first: pulumi.Resource[], resources: pulumi.Input<pulumi.Resource>[]): Dependencies {
  if (first.length === 0) return resources;
  return new Promise((resolve) => pulumi.all(first.map(({ urn }) => urn)).apply(() => resolve(resources)));
}

/**
 * A dependency that waits for an output. Its value is no resource: the SDK searches each value of an output for unknowns,
 * and a resource leads it through the whole cluster.
 */
export function resolved(output: pulumi.Output<unknown>): pulumi.Input<pulumi.Resource> {
  return output.apply(() => undefined as unknown as pulumi.Resource);
}
