/**
 * Where to read a note next to the state, in order. 0.7 and earlier wrote one for all projects of the backend that have a stack
 * with this name. It may be that of another project, so it is never changed, and counts until a project writes its own.
 */
export function placesOfNote(path: string): string[] {
  return [path, path.replace(/^(\.pulumi\/prox-ops\/)[^/]+\//, '$1')];
}
