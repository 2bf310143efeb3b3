/**
 * Returns a function that restores the environment variables. A copy must not stay in `process.env`: its changes do not
 * reach the process, so Node would start programs without them.
 */
export function savedVariables(): () => void {
  const { env } = process;
  const saved = { ...env };
  return () => {
    for (const name of Object.keys(env)) if (!(name in saved)) delete env[name];
    process.env = Object.assign(env, saved);
  };
}
