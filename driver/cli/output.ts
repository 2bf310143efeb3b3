import { warn } from '../../tools/print';
import { ExitCode } from '../run/exit';

/** Errors of a closed pipe or terminal: `| head`, or a `tee` that Ctrl-C ended. */
const READER_GONE = ['EPIPE', 'EIO'];

/**
 * Keeps the process running when its output is closed: otherwise the next line would crash it during a replacement. The
 * event log still has everything. Other write errors, such as a full disk, fail the command at its end.
 */
export function ignoreClosedOutput(): void {
  let failure: string | undefined;
  for (const stream of [process.stdout, process.stderr])
    stream.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
      if (!READER_GONE.includes(code)) failure ??= message;
    });
  process.on('exit', (code) => {
    if (failure === undefined || code !== ExitCode.ok) return;
    warn(`prox-ops: A part of the output could not be written: ${failure}`);
    process.exitCode = ExitCode.error;
  });
}
