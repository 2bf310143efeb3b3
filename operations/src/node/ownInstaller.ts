/**
 * An image that the factory has not built has no schematic. Its installer takes the place of the id in a release and in the
 * description of a VM, so that a rollback finds it there. A machine does not report which installer it has.
 */
export function isOwnInstaller(schematic: string | undefined): boolean {
  return schematic?.includes('/') === true;
}
