/** In bytes. */
export const KIB = 2 ** 10;
export const MIB = 2 ** 20;
export const GIB = 2 ** 30;

export function gib(bytes: number): string {
  return `${(bytes / GIB).toFixed(1)} GiB`;
}
