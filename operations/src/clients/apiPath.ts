/** The parts of a Kubernetes API path. */
export interface ApiTarget {
  group: string;
  version: string;
  resource: string;
  subresource?: string | undefined;
  namespace?: string | undefined;
  /** Absent: the whole collection. */
  name?: string | undefined;
}

/** @returns undefined if it is not a path to objects. */
export function parseApiPath(path: string): ApiTarget | undefined {
  const ofNamespace = /^\/api\/v1\/namespaces\/([^/]+)\/(status|finalize)$/.exec(path);
  // As in the API, these are subresources of the namespace, not kinds in it.
  if (ofNamespace)
    return { group: '', version: 'v1', resource: 'namespaces', name: ofNamespace[1]!, subresource: ofNamespace[2]! };
  const match =
    /^\/(?:api|apis\/([^/]+))\/([^/]+)(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+)(?:\/([^/]+))?)?$/.exec(
      path,
    );
  if (!match) return undefined;
  const [, group = '', version = '', namespace, resource = '', name, subresource] = match;
  return { group, version, resource, namespace, name, subresource };
}
