import { existsSync, readFileSync } from 'node:fs';

/**
 * Start time of a process, in kernel ticks since boot. Process ids are reused; id and start time together identify one
 * process. Undefined when the process does not exist, or the system has no /proc.
 */
export function processStart(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The program name is in parentheses and may contain any character, so count from the last ')': state is field 3.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'Z' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}

/**
 * Whether the process is running; a zombie is not. `start`: the earlier result of `processStart`. Without it, any
 * process with that id counts.
 */
export function isAlive(pid: number, start?: string): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  const now = processStart(pid);
  return start ? now === start : now !== undefined || !existsSync('/proc/self/stat');
}
