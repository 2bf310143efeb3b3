import { say, warn } from '../../tools/print.js';
import { runCli } from './run.js';

// Writing to a closed terminal fails. Ignore that, so that the lab is still stopped.
for (const stream of [process.stdout, process.stderr])
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EIO' && error.code !== 'EPIPE') throw error;
  });

void runCli(process.argv.slice(2), {
  out: say,
  data: (text) => void process.stdout.write(`${text}\n`),
  err: warn,
}).then((exitCode) => {
  process.exitCode = exitCode;
});
