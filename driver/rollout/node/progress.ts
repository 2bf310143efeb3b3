import type { Stack } from '@pulumi/pulumi/automation';
import { readStage } from './runningNode';
import { isBeingReplaced } from './stage';

export async function readProgress(stack: Stack, name: string): Promise<{ isHalfReplaced: boolean }> {
  return { isHalfReplaced: isBeingReplaced(await readStage(stack, name)) };
}
