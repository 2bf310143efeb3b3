import { shrunk, type Step } from './draw';
import { Owner } from './owner';
import { SimulatedHistory } from './simulatedSite';

/** Steps of a history in the simulation. Short ones shrink faster, and each starts from a cluster that works. */
export const LENGTH = 8;

/** @returns what went wrong, if anything. @param story gets what happened, line by line. */
export async function liveThrough(history: Step[], keepsDisks: boolean, story?: string[]): Promise<string | undefined> {
  const owner = new Owner(new SimulatedHistory(keepsDisks, story), (line) => story?.push(`> ${line}`));
  try {
    for (const step of history) await owner.take(step);
    return undefined;
  } catch (error) {
    return error instanceof Error
      ? `${error.message}${error.constructor.name === 'Broken' ? '' : error.stack}`
      : String(error);
  }
}

/** The story of the shortest history that still fails, or of the whole one. */
export async function storyOf(whole: Step[], keepsDisks: boolean): Promise<{ failed: boolean; text: string }> {
  const fails = async (steps: Step[]): Promise<boolean> => (await liveThrough(steps, keepsDisks)) !== undefined;
  const history = (await fails(whole)) ? await shrunk(whole, fails) : whole;
  const story: string[] = [];
  const failure = await liveThrough(history, keepsDisks, story);
  const end = failure === undefined ? [] : ['', failure, `As a named history: ${JSON.stringify(history)}`];
  return { failed: failure !== undefined, text: [...story, ...end].join('\n') };
}
