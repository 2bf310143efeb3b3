import type { Context, RootHookObject } from 'mocha';

const STREAMS = [process.stdout, process.stderr];
const WRITES = STREAMS.map((stream) => stream.write.bind(stream));
let printed: string[] = [];

/** Shows what the product prints during a test only if that test fails. Without workers, mocha's reporter needs the streams. */
export const mochaHooks: RootHookObject =
  process.env['MOCHA_WORKER_ID'] === undefined
    ? {}
    : { beforeAll: collect, afterEach: showIfFailed, afterAll: restore };

function collect(): void {
  for (const stream of STREAMS)
    stream.write = (text: string | Uint8Array, ...rest: unknown[]): boolean => {
      printed.push(Buffer.from(text).toString());
      const done = rest.find((one) => typeof one === 'function');
      if (done) process.nextTick(done);
      return true;
    };
}

function showIfFailed(this: Context): void {
  if (this.currentTest?.isFailed()) WRITES[1]?.(printed.join(''));
  printed = [];
}

function restore(): void {
  for (const [index, stream] of STREAMS.entries()) stream.write = WRITES[index]!;
}
