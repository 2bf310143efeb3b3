import { Session } from 'node:inspector';
import { configuration, Recording } from './recording';

/* A program whose machine configurations Talos refuses. It prints each error. */

// Pulumi runs every program with the debugger enabled.
const session = new Session();
session.connect();
session.post('Debugger.enable');
// As Pulumi's own handler does, which reports an error once, however many promises it rejects.
const reported = new Set<unknown>();
process.on('unhandledRejection', (error) => {
  if (!reported.has(error)) console.log(String(error));
  reported.add(error);
  process.exitCode = 1;
});
void Recording.of(configuration(), undefined, { refusal: 'a wrong patch' });
