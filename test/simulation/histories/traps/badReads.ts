import type { Process } from '../../process';
import type { Answer, Hosts } from '../../proxmox/hosts';
import type { Random } from '../../random';

const FAILED: Answer = { status: 500, reason: 'got timeout', text: '{"data":null,"message":"got timeout"}' };
const EMPTY: Answer = { status: 200, reason: 'OK', text: '{"data":[]}' };

const LIST = /^\/cluster\/resources|\/(qemu|content|snapshot|tasks|storage)(\?|$)/;
const VOLUME = /\/storage\/[^/]+\/content\/./;
const VOLUMES = /\/storage\/[^/]+\/content(\?|$)/;

type Moment = (process: Process) => boolean;

const ALWAYS: Moment = () => true;
const IN_A_CHANGE: Moment = ({ engine, phase }) => engine !== undefined || phase !== '';
const WHILE_LEAVING: Moment = ({ step }) => step.startsWith('deleting ');
const AT_THE_VM: Moment = ({ step }) => /^deleting .*(guard|vm|template)/i.test(step);

interface Next {
  isDue: Moment;
  fits: (target: string) => boolean;
  /** How many reads that fit are answered first. */
  skips: number;
  /** Only a list can be empty. */
  isEmpty: boolean;
}

/** Lets one read of Proxmox fail, or come back empty, before each deletion. No one knows beforehand which reads a run sends. */
export class BadReads {
  private next: Next | undefined;
  /** A storage that cannot show a volume also lists nothing. */
  private isStorageAway = false;

  /** @param atStake the ids of the VMs that the run might delete. */
  constructor(
    private readonly hosts: Hosts,
    private readonly random: Random,
    private readonly atStake: number[],
    private readonly tell: (line: string) => void,
  ) {}

  async during<T>(act: () => Promise<T>): Promise<T> {
    const { hosts } = this;
    this.draw();
    const stop = hosts.events.subscribe(({ type }) => {
      if (type === 'vm.deleted' || type === 'disk.deleted') this.draw();
    });
    hosts.wrongAnswer = (process, target) => {
      const answer = this.answer(process, target);
      if (answer) this.tell(`GET ${target} ${answer === EMPTY ? 'is empty' : 'fails'}`);
      return answer;
    };
    return act().finally(() => {
      stop();
      hosts.wrongAnswer = () => undefined;
    });
  }

  private draw(): void {
    const { random } = this;
    const ofVm = (target: string): boolean => this.atStake.some((vmid) => target.includes(`/qemu/${vmid}/`));
    const ofDisk = (target: string): boolean => this.atStake.some((vmid) => target.includes(`vm-${vmid}-disk`));
    const ofAll = (target: string): boolean => target.startsWith('/cluster/resources');
    const any = (): boolean => true;
    const kinds: [Moment, Next['fits']][] = [
      [ALWAYS, ofVm],
      [ALWAYS, ofAll],
      [IN_A_CHANGE, ofVm],
      [IN_A_CHANGE, ofAll],
      [IN_A_CHANGE, any],
      [WHILE_LEAVING, any],
      [AT_THE_VM, any],
    ];
    const holdsDisk = this.atStake.some((vmid) => this.hosts.cluster.site.vms.find(vmid)?.config['unused0']);
    const [isDue, fits] = holdsDisk && random.chance(0.5) ? [IN_A_CHANGE, ofDisk] : random.pick(kinds);
    const skips = random.below(random.pick(isDue === AT_THE_VM ? [1, 3] : [1, 3, 10]));
    this.next = { isDue, fits, skips, isEmpty: random.chance(0.5) };
  }

  private answer(process: Process, target: string): Answer | undefined {
    const { next } = this;
    if (this.isStorageAway && VOLUMES.test(target)) {
      this.isStorageAway = false;
      return EMPTY;
    }
    // The provider's reads of a VM that it creates lead to no deletion.
    if (/^creating .*-vm$/.test(process.step)) return undefined;
    if (!next?.isDue(process) || !next.fits(target) || next.skips-- > 0) return undefined;
    this.next = undefined;
    this.isStorageAway = VOLUME.test(target);
    return next.isEmpty && LIST.test(target) ? EMPTY : FAILED;
  }
}
