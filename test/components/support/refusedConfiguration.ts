import { Session } from 'node:inspector';
import { configuration, Recording } from './recording';

/* A program whose machine configurations Talos refuses. It prints each error. */

// Pulumi runs every program with the debugger enabled.
const session = new Session();
session.connect();
session.post('Debugger.enable');
// As Pulumi's own handler does.
process.on('unhandledRejection', (error) => {
  console.log(String(error));
  process.exitCode = 1;
});
void Recording.of(configuration(), undefined, { refusal: 'a wrong patch' });
