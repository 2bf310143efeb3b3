import { editAndRoll, giveVolume, joinLate } from './lateNodes';
import type { Setting } from './trap';

/** A run uses a copy of the state from the middle of an earlier run, which was finished since. */
export async function oldState(setting: Setting): Promise<void> {
  await (setting.random.chance(0.5) ? ofJoin(setting) : ofReplacement(setting));
}

/** In the copy, a node has not joined yet. */
async function ofJoin(setting: Setting): Promise<void> {
  const role = setting.random.chance(0.75) ? 'worker' : 'controlplane';
  const added = await joinLate(setting, role);
  if (!added) return;
  const withCopy = copyState(setting);
  if ((await setting.run(['roll'])).exitCode !== 0) return;
  if (role === 'worker') giveVolume(setting, added.name);
  await withCopy(() => editAndRoll(setting, added));
}

/** In the copy, a node is half replaced. Its new VM may be off, so that it looks half made. */
async function ofReplacement(setting: Setting): Promise<void> {
  const { site, random } = setting;
  const vm = setting.scene().nodeVm();
  const [{ vmid }, name] = [vm, setting.scene().nodeIn(vm)];
  await setting.run(['roll', '--replace', name], 1 + random.below(10));
  const withCopy = copyState(setting);
  if ((await setting.run(['roll'])).exitCode !== 0) return;
  if (setting.scene().isWorker(vm)) giveVolume(setting, name);
  if (random.chance(0.4)) await site.inProxmox(() => setting.scene().qm({ vmid }, 'shutdown ID'));
  await withCopy(() => setting.spring([vmid]));
}

/** @returns a function that works with the state as it is now. If that changes no VM, the owner returns to the newest state. */
function copyState({ site, tell }: Setting): (act: () => Promise<unknown>) => Promise<void> {
  const { backend } = site.site;
  const read = () => ({ entries: [...backend.entries], pending: [...backend.pending] });
  const vms = (): string =>
    site.proxmox.site.vms
      .all()
      .map(({ generation }) => generation)
      .join();
  const copy = read();
  return async (act) => {
    const [newest, before] = [read(), vms()];
    tell('the state is an old copy');
    Object.assign(backend, copy);
    await act();
    if (vms() !== before) return;
    tell('the state is the newest one again');
    Object.assign(backend, newest);
  };
}
