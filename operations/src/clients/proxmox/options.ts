const GIB: Record<string, number> = { K: 2 ** -20, M: 2 ** -10, G: 1, T: 2 ** 10 };

/**
 * Parses an option of a VM like `virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=62`. A first value without a name has the key
 * `''`. An option that is not set has no parts.
 */
export function optionParts(option: unknown): Record<string, string> {
  if (typeof option !== 'string') return {};
  const entries = option.split(',').map((part, index): [string, string] => {
    const at = part.indexOf('=');
    if (at < 0) return [index === 0 ? '' : part, part];
    return [part.slice(0, at), part.slice(at + 1)];
  });
  return Object.fromEntries(entries);
}

/** The system UUID in a VM's option `smbios1`, in lower case. */
export function uuidIn(smbios: unknown): string | undefined {
  return optionParts(smbios)['uuid']?.toLowerCase();
}

/** Converts a disk size like `100G` or `512K` to GiB; undefined if there is none. */
export function sizeInGib(size: string | undefined): number | undefined {
  const match = /^(\d+(?:\.\d+)?)([KMGT])$/.exec(size ?? '');
  return match ? Number(match[1]) * (GIB[match[2] ?? ''] ?? 0) : undefined;
}

/** Tags of a guest. Proxmox accepts several separators. */
export function tagsIn(tags: string | undefined): string[] {
  return (tags ?? '').split(/[;, ]+/).filter((tag) => tag !== '');
}

/** Size in GiB of a disk in a VM's configuration. A disk without a size counts as large enough. */
export function sizeIn(value: unknown): number | undefined {
  return typeof value === 'string' ? (sizeInGib(optionParts(value)['size']) ?? Infinity) : undefined;
}
