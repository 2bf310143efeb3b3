import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';

/* eslint-disable @typescript-eslint/no-explicit-any -- Kubernetes objects of any kind */
export type Any = any;

interface Place {
  /** Path of all objects of this kind, in all namespaces. */
  kind: string;
  namespace: string | undefined;
  name: string;
}

const places = new Map<string, Place>();

/** `/api/v1/namespaces/default/pods/web` -> the kind `/api/v1/pods`, the namespace and the name. */
function placeOf(path: string): Place {
  const known = places.get(path);
  if (known) return known;
  const [, base = '', namespace, kind = '', name = ''] =
    /^(\/api\/v1|\/apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)\/?(.*)$/.exec(path) ?? [];
  const place = { kind: `${base}/${kind}`, namespace, name };
  places.set(path, place);
  return place;
}

/** Whether the path is of all objects of a kind, in one namespace or in all. */
export function isCollection(path: string): boolean {
  return placeOf(path).name === '';
}

/** Called for each change of an object. `gone`: it was deleted. */
type Listener = (path: string, object: Any, gone: boolean) => void;

/** Kinds that Kubernetes itself serves. Others exist only while there are objects of them. */
const BUILT_IN = /^\/api\/|^\/apis\/(apps|batch|policy|storage\.k8s\.io|coordination\.k8s\.io|discovery\.k8s\.io)\//;

/** The objects of a Kubernetes cluster. Never change a returned object: `put` a new one. */
export class ApiServer {
  private readonly kinds = new Map<string, Map<string, Any>>();
  private readonly listeners = new Map<string, Set<Listener>>();
  private version = 1;

  constructor(private readonly now: () => number) {}

  at(path: string): Any {
    return this.kinds.get(placeOf(path).kind)?.get(path);
  }

  /** All objects of a kind. */
  all(kind: string): Any[] {
    return [...(this.kinds.get(kind)?.values() ?? [])];
  }

  /** Of all objects. */
  paths(): string[] {
    return [...this.kinds.values()].flatMap((objects) => [...objects.keys()]);
  }

  list(path: string, { fieldSelector, labelSelector }: Record<string, string | number> = {}): Any[] | undefined {
    // The path of a collection in a namespace has no name.
    const { kind, namespace } = placeOf(path);
    const known = this.kinds.get(kind);
    if (!known || known.size === 0) return BUILT_IN.test(path) ? [] : undefined;
    const field = typeof fieldSelector === 'string' ? fieldSelector.split('=') : undefined;
    const label = typeof labelSelector === 'string' ? labelSelector.split('=') : undefined;
    return [...known.values()].filter(
      (object) =>
        (namespace === undefined || object.metadata.namespace === namespace) &&
        (!field || valueAt(object, field[0]!) === field[1]) &&
        (!label || object.metadata.labels?.[label[0]!] === label[1]),
    );
  }

  put(path: string, object: Any): void {
    const { kind, namespace, name } = placeOf(path);
    const metadata = {
      name,
      ...(namespace !== undefined && { namespace }),
      creationTimestamp: object.metadata?.creationTimestamp ?? new Date(this.now()).toISOString(),
      ...object.metadata,
      resourceVersion: String(this.version++),
    };
    const known = this.kinds.get(kind) ?? new Map<string, Any>();
    this.kinds.set(kind, known);
    known.set(path, { ...object, metadata });
    this.announce(path, known.get(path), false);
  }

  /** Merges a change into an existing object (RFC 7386). */
  change(path: string, patch: Any): void {
    this.put(path, merge(this.at(path) ?? {}, patch));
  }

  remove(path: string): void {
    const found = this.at(path);
    this.kinds.get(placeOf(path).kind)?.delete(path);
    if (found) this.announce(path, found, true);
  }

  create(path: string, body: Any): void {
    const key = `${path}/${body.metadata.name}`;
    if (this.at(key)) throw new KubernetesError(409, 'AlreadyExists', 'already exists', `POST ${path}`);
    this.put(key, body);
  }

  /** With `resourceVersion`, the object must not have changed since. */
  write(verb: 'PUT' | 'PATCH', path: string, body: Any): void {
    const known = this.at(path.replace(/\/status$/, ''));
    if (!known) throw new KubernetesError(404, 'NotFound', 'not found', `${verb} ${path}`);
    const expected = body.metadata?.resourceVersion;
    if (expected !== undefined && expected !== known.metadata.resourceVersion)
      throw new KubernetesError(409, 'Conflict', 'the object has been modified', `${verb} ${path}`);
    this.put(path.replace(/\/status$/, ''), verb === 'PUT' ? body : merge(known, body));
  }

  /** Calls the listener for each change below `path`. @returns a function that stops it. */
  listen(path: string, query: Record<string, string | number>, onChange: () => void): () => void {
    const field = typeof query['fieldSelector'] === 'string' ? query['fieldSelector'].split('=') : undefined;
    return this.follow(placeOf(path).kind, (_, object) => {
      if (!field || valueAt(object, field[0]!) === field[1]) onChange();
    });
  }

  /** Calls the listener for each change of an object of this kind. @returns a function that stops it. */
  follow(kind: string, listener: Listener): () => void {
    const known = this.listeners.get(kind) ?? new Set();
    this.listeners.set(kind, known.add(listener));
    return () => known.delete(listener);
  }

  private announce(path: string, object: Any, gone: boolean): void {
    for (const listener of this.listeners.get(placeOf(path).kind) ?? []) listener(path, object, gone);
  }
}

function valueAt(object: Any, field: string): unknown {
  return field.split('.').reduce((part: Any, key) => part?.[key], object);
}

/** JSON merge patch (RFC 7386). */
export function merge(target: Any, patch: Any): Any {
  if (patch === null || typeof patch !== 'object' || Array.isArray(patch)) return patch;
  const result: Any = { ...target };
  for (const [key, value] of Object.entries(patch))
    if (value === null) delete result[key];
    else result[key] = merge(result[key], value);
  return result;
}
