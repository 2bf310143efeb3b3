// Each entry point imports this module first, because an older Node cannot even parse some of the others.
if (Number.parseInt(process.versions.node) < 26) {
  process.stderr.write(`prox-ops needs Node 26 or later, but ${process.execPath} is Node ${process.versions.node}.\n`);
  process.exit(1);
}

export {};
