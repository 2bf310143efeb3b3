// A user's script that makes one call of prox-ops/driver: `node stackCall.js METHOD [VALUE]`.
const { ClusterStack } = require('prox-ops/driver');

const [method, value] = process.argv.slice(2);
const confirm = () => true;

const ARGUMENTS = {
  backup: { file: value, passphraseFile: 'passphrase' },
  release: { talos: value },
  up: { confirm },
  roll: { confirm, nodes: [value], strategy: 'replace' },
  rollback: { confirm, node: value },
  abort: { confirm },
  edit: ({ nodes }) => {
    for (const [name, node] of Object.entries(nodes)) node.labels = { ...node.labels, 'example.test/owner': name };
  },
};

void new ClusterStack()[method](ARGUMENTS[method]).then((result) => console.log(JSON.stringify(result)));
