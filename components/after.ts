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
 * A dependency that waits for an output, and adds no further resource. An output must not have a resource as its value:
 * the SDK searches each value for unknowns, and would walk through the whole cluster for each node.
 */
export function resolved(output: pulumi.Output<unknown>): pulumi.Input<pulumi.Resource> {
  return output.apply(() => undefined as unknown as pulumi.Resource);
}
