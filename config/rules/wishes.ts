import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { whyRefused } from '@prox-ops/operations/vmOptions/refusedOptions';
import { Problem } from '../problem';
import { valueAt } from '../reading/values';

/** Something that people know from other tools, and that the stack file does not have. */
interface Wish {
  /** Matches the path of the key, which is in lower case and without _ and -. */
  key: RegExp;
  /** Only for a key that exists: the value that it does not take. */
  value?: RegExp;
  /** VALUE is replaced by what `value` has matched. */
  answer: string;
  page: string;
}

/** A role or a node, or what these have about their VM. */
const MACHINE = '(proxmox|(roles|nodes)\\.[^.]+)(\\.vm|\\.hardware)?';
const of = (parent: string, keys: string): RegExp => new RegExp(`^${parent}\\.(${keys})$`);

const VM_SETTINGS = `${packagePath('docs/machines.md')}#further-vm-settings`;

const WISHES: Wish[] = [
  {
    key: of('(cluster|nodes|(roles|nodes)\\.[^.]+)', '(node|worker|controlplane)?count|replicas'),
    answer:
      'prox-ops has no count of nodes, because a lower one would remove the last node and not the broken one. ' +
      'Give each node its own line in prox-ops:nodes.',
    page: `${packagePath('docs/upgrade.md')}#add-remove-move-or-rename-a-node`,
  },
  {
    key: of(MACHINE, 'ha|ha(group|state|enabled)|highavailability'),
    answer:
      "The stack file does not describe Proxmox's HA. Add the VM to HA in Proxmox, and its replacements stay in HA.",
    page: `${packagePath('docs/hosts.md')}#what-a-new-vm-keeps-in-proxmox`,
  },
  {
    key: of(
      'proxmox(\\.hosts\\.\\d+)?',
      '(tls)?insecure(skip(tls)?verify)?|skiptlsverify|verify(ssl|tls)|pmtlsinsecure',
    ),
    answer:
      'prox-ops always verifies the certificate of Proxmox, because it sends your API token there. ' +
      'Put the contents of /etc/pve/pve-root-ca.pem into proxmox.certificate.',
    page: `${packagePath('docs/tutorial.md')}#what-the-token-is-allowed-to-do`,
  },
  {
    key: /^proxmox\.(endpoints|hosts\.\d+\.(endpoint|(api)?url|address|ip))$/,
    answer:
      'prox-ops reaches all hosts through proxmox.endpoint, so they must form one Proxmox cluster. ' +
      'A VM on another host can be a node with `metal`.',
    page: `${packagePath('docs/machines.md')}#a-vm-outside-the-proxmox-cluster`,
  },
  {
    key: /^(nodes\.[^.]+|proxmox\.hosts\.\d+)\.pci(\.\d+)?$/,
    value: /\b([\da-f]{4}:)?[\da-f]{2}:[\da-f]{2}(\.[0-7])?\b/i,
    answer:
      'Proxmox lets no API token attach a PCI device by its address. Create a mapping for VALUE, with ' +
      '`pvesh create /cluster/mapping/pci --id NAME --map node=HOST,path=VALUE,id=VENDOR:DEVICE,...`, and write its name here.',
    page: `${packagePath('docs/machines.md')}#pci-and-usb-devices`,
  },
  {
    key: /^(nodes\.[^.]+|proxmox\.hosts\.\d+)\.usb(\.\d+)?$/,
    value: /\b[\da-f]{4}:[\da-f]{4}\b|^"(host=)?\d+-[\d.]+"$/i,
    answer:
      'Proxmox lets no API token attach a USB device by its id or port. ' +
      'Create a mapping (Datacenter, Resource Mappings), and write its name here.',
    page: `${packagePath('docs/machines.md')}#pci-and-usb-devices`,
  },
  {
    key: of(MACHINE, 'hostpci\\d*|pcidevices|hostpcis\\.hostpci\\d+\\.(id|host|mapping)'),
    answer: 'A PCI device needs a mapping in Proxmox. Name that in `pci` of the node and of its host.',
    page: `${packagePath('docs/machines.md')}#pci-and-usb-devices`,
  },
  {
    key: of(MACHINE, '(cpu\\.?)?affinity|(memory\\.)?hugepages|hookscript(fileid)?'),
    answer: 'Proxmox lets only root@pam set this, and no API token. Leave this key out.',
    page: VM_SETTINGS,
  },
  {
    key: /\.vm\.(rng[s0]?|hotplug)$/,
    answer:
      "Write it below vm.options, as `qm config` shows it: { rng0: source=/dev/urandom, hotplug: 'disk,network' }.",
    page: VM_SETTINGS,
  },
];

/** The sentence for a wish. @param typed the value as JSON. Without it, the key itself is the wish, and no typing mistake. */
export function answerTo(at: PropertyKey[], typed?: string): string | undefined {
  const refused = at.slice(-3, -1).join('.') === 'vm.options' ? whyRefused(String(at.at(-1)), typed) : undefined;
  if (refused !== undefined) return `${refused} See ${VM_SETTINGS}`;
  const path = at.map(String).join('.').toLowerCase().replaceAll(/[_-]/g, '');
  const wish = WISHES.find(({ key, value }) => key.test(path) && (typed === undefined ? !value : value?.test(typed)));
  const [matched = ''] = wish?.value?.exec(typed ?? '') ?? [];
  return wish && `${wish.answer.replaceAll('VALUE', matched)} See ${wish.page}`;
}

/** The same problem, with a better sentence if its value is a wish. */
export function withAnswerToValue(problem: Problem, raw: unknown): Problem {
  const { at, expected, found } = problem;
  const typed = valueAt(raw, at);
  // `nodes: { count: 3 }` is a node with that name.
  const isCount = at.length === 2 && at[0] === 'nodes' && typeof typed === 'number';
  const answer = isCount ? answerTo(['nodes', 'count']) : answerTo(at, JSON.stringify(typed ?? ''));
  return answer === undefined ? problem : new Problem(at, expected, found, answer);
}
