export { TOOL_NAMES, type ToolName } from './catalog';
export { ensureTools, type EnsureOptions } from './ensure';
export { ToolsError } from './errors';
export { defaultCacheDirectory } from './locations';
export { pinnedToolImage } from './pins';
export { runProgram } from './process';
export { elapsedText, printProgress, type ToolEvent, type ToolReporter } from './progress';
export {
  findPlugin,
  pluginInstallArguments,
  KUBERNETES_PROVIDER,
  pluginOf,
  programOf,
  PROVIDERS,
  type Plugin,
} from './plugins';
