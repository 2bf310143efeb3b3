/** The 64-bit CPU types of Proxmox that lack instructions of x86-64-v2, for which Talos is built. */
const TOO_OLD = ['kvm64', 'qemu64', 'Conroe', 'Penryn', 'core2duo', 'Opteron_G1', 'Opteron_G2', 'Opteron_G3', 'phenom'];

export function cpuTypeProblem(type: string): { expected: string; found: string } | undefined {
  if (!TOO_OLD.includes(type)) return undefined;
  return { expected: 'a CPU type on which Talos boots, like host or x86-64-v2-AES', found: type };
}
