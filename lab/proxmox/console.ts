import { parseArgs } from 'node:util';
import { ROOT_API } from './api.js';
import { refusal } from './errors.js';
import type { RawParams } from './http/params.js';
import type { Site } from './site.js';
import { rescan } from './vm/backup.js';

type Request = [method: string, path: string, params?: Record<string, string | number>];

const POWER = ['start', 'stop', 'shutdown', 'reboot', 'reset', 'suspend', 'resume'];

/** The owner in the web interface, or as root on a host. The events of these requests count as changes by hand. */
export class Console {
  constructor(private readonly site: Site) {}

  /** Sends a request of the API, and waits for its task. @throws PveError when either fails. */
  async request(...[method, path, params = {}]: Request): Promise<unknown> {
    const { site } = this;
    const raw = Object.fromEntries(Object.entries(params).map(([key, value]) => [key, String(value)]));
    const local = site.hosts.all().find(({ name }) => !site.hosts.offline(name))?.name ?? '';
    const answer = await ROOT_API.run(site, { method, path, raw, user: 'hand', local });
    if (typeof answer !== 'string' || !answer.startsWith('UPID:')) return answer;
    const status = await site.tasks.ended(answer);
    if (!/^(OK|WARNINGS)/.test(status)) throw refusal(status);
    return answer;
  }

  /**
   * Runs `qm`, `pvesm set` or `pvesm free`.
   * @param host where it is typed. Default: where the VM is. @throws PveError when it fails, or the lab lacks it.
   */
  async run([program, ...args]: readonly string[], host?: string): Promise<void> {
    const { words, options } = parsed(args);
    if (program === 'qm' && words.at(-1) === 'rescan') return rescan(this.site, this.vm(options.vmid));
    if (program === 'mv') return this.moveConfiguration(words);
    const request =
      program === 'qm'
        ? this.ofQm(words, options, host)
        : program === 'pvesm'
          ? ofPvesm(words, options, host)
          : undefined;
    if (!request) throw refusal(`the lab has no command '${[program, ...args].join(' ')}'`);
    await this.request(...request);
  }

  private ofQm(words: string[], options: RawParams, typedOn: string | undefined): Request | undefined {
    const [command = '', vmid = '', first = '', second] = words[0] === 'disk' ? words.slice(1) : words;
    if (command === 'create') return ['POST', `/nodes/${typedOn ?? 'localhost'}/qemu`, { vmid, ...options }];
    const path = `/nodes/${typedOn ?? this.vm(vmid).host}/qemu/${vmid}`;
    if (POWER.includes(command)) return ['POST', `${path}/status/${command}`, options];
    const requests: Record<string, Request> = {
      set: ['PUT', `${path}/config`, options],
      unlock: ['PUT', `${path}/config`, { delete: 'lock' }],
      destroy: ['DELETE', path, options],
      template: ['POST', `${path}/template`],
      clone: ['POST', `${path}/clone`, { newid: first, ...options }],
      migrate: ['POST', `${path}/migrate`, { target: first, ...options }],
      move: [
        'POST',
        `${path}/move_disk`,
        { disk: first, ...(second !== undefined && { storage: second }), ...options },
      ],
      resize: ['PUT', `${path}/resize`, { disk: first, size: second ?? '' }],
      snapshot: ['POST', `${path}/snapshot`, { snapname: first, ...options }],
      rollback: ['POST', `${path}/snapshot/${first}/rollback`, options],
      delsnapshot: ['DELETE', `${path}/snapshot/${first}`, options],
    };
    return requests[command];
  }

  /** How a guest leaves a host that does not answer. Its volumes stay where they are. */
  private moveConfiguration([from = '', to = '']: string[]): void {
    const [, host, vmid] = /^\/etc\/pve\/nodes\/([^/]+)\/qemu-server\/(\d+)\.conf$/.exec(from) ?? [];
    const [, target = ''] = /^\/etc\/pve\/nodes\/([^/]+)\/qemu-server\/$/.exec(to) ?? [];
    const vm = this.vm(vmid);
    if (vm.host !== host || !this.site.hosts.find(target)) throw refusal(`mv: cannot move '${from}' to '${to}'`);
    vm.host = target;
  }

  private vm(vmid = '') {
    const vm = this.site.vms.find(Number(vmid));
    if (!vm) throw refusal(`VM ${vmid} does not exist`);
    return vm;
  }
}

function ofPvesm([command, operand = '']: string[], options: RawParams, host = 'localhost'): Request | undefined {
  if (command === 'set') return ['PUT', `/storage/${operand}`, options];
  const content = `/nodes/${host}/storage/${operand.split(':')[0]}/content/${encodeURIComponent(operand)}`;
  return command === 'free' ? ['DELETE', content] : undefined;
}

/** An option without a value is a flag that is set. */
function parsed(args: string[]): { words: string[]; options: RawParams } {
  const hasValue = (index: number): boolean => args[index + 1]?.startsWith('--') === false;
  const names = args.flatMap((arg, index) => (arg.startsWith('--') && hasValue(index) ? arg.slice(2) : []));
  const texts = Object.fromEntries(names.map((name) => [name, { type: 'string' as const }]));
  const { values, positionals } = parseArgs({ args, options: texts, strict: false });
  const options = Object.entries(values).map(([key, value]) => [key, value === true ? '1' : String(value)] as const);
  return { words: positionals, options: Object.fromEntries(options) };
}
