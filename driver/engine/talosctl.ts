import { ensureTools, printProgress, ToolsError, type ToolReporter } from '../../tools/index';
import { ExitCode, failAs } from '../run/exit';

/** Sets PROX_OPS_TALOSCTL to a compatible talosctl, unless you have set it. @throws CommandError. */
export async function provideTalosctl(report: ToolReporter = printProgress()): Promise<void> {
  if ((process.env.PROX_OPS_TALOSCTL ?? '') !== '') return;
  const progress: ToolReporter = (event) => {
    const isNews = event.kind !== 'finished' && !(event.kind === 'ready' && ['path', 'cache'].includes(event.source));
    if (isNews) report(event);
  };
  const tools = await ensureTools(['talosctl'], { progress }).catch(failAs([ToolsError], ExitCode.error));
  process.env.PROX_OPS_TALOSCTL = tools.talosctl;
}
