import type { Api, DataDiskOrder } from '../../../operations/src/dataDisk/holder';
import { provideDataDisk, type RecordedOwner, type VmChange } from '../../../operations/src/dataDisk/provide';

export const OWNED_BY_VM = 'owned by its VM';

/** @returns the volume of the holder, or `OWNED_BY_VM`. */
export async function provideVolume(
  api: Api,
  order: DataDiskOrder,
  change: VmChange = { is: 'replacedIfDifferent', description: order.description },
  recorded: RecordedOwner = { is: 'unrecorded' },
): Promise<string> {
  const owner = await provideDataDisk(api, order, change, recorded);
  return owner.is === 'holder' ? owner.volume : OWNED_BY_VM;
}
