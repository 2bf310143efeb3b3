/*
 * Proxmox lets an API token set a fixed list of options (`check_vm_modify_config_perm` in qemu-server). Those that have no other
 * key are in `vm.options` of the stack file, except for the ones below.
 */

/** Each pattern matches `option=value`. The first one decides. */
const REASONS: [RegExp, string][] = [
  [
    /^(affinity|amd-sev|arch|args|hookscript|(keep)?hugepages|intel-tdx|ivshmem|parallel\d|spice_enhancements)=/,
    'Proxmox lets only root@pam set it, and no API token',
  ],
  [/^acpi=/, 'Proxmox cannot shut a VM down without ACPI'],
  [/^allow-ksm=/, 'Proxmox before 9.1 would refuse it after the old VM was deleted'],
  [/^freeze=/, 'the VM would stay paused after its start'],
  [/^hotplug=.*memory/, 'Talos does not see all memory of a VM with memory hotplug'],
  [/^kvm=/, 'a VM without KVM does not start with most CPU types'],
  [/^protection=/, 'Proxmox stops a protected VM, and then refuses to delete it'],
  [/^reboot=/, 'the VM would stay off when Talos reboots'],
  [/^rng0=.*hwrng/, 'the VM would not start on a host without a hardware random generator'],
  [/^startdate=/, 'the machine would boot with a date at which its certificates are not valid'],
  [/^(smp|vcpus)=/, 'it competes with hardware.cores and hardware.sockets, and the VM may then not start'],
];

/** The sentence that says why no new VM gets an option. Undefined if it neither needs root nor endangers a replacement. */
export function whyRefused(option: string, value = ''): string | undefined {
  const [, reason] = REASONS.find(([pattern]) => pattern.test(`${option}=${value}`)) ?? [];
  return reason && `No new VM gets this value of ${option}, because ${reason}.`;
}
