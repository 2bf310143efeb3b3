'use strict';
// Prints the commands, arguments and flags of the checkout in the working directory, hidden ones too.
const load = require('node:module').createRequire(`${process.cwd()}/`);

function print(command, name) {
  console.log(`command ${name}`);
  const withChoices = (entry, { argChoices = [] }) => {
    console.log([entry, ...argChoices.map((choice) => `${entry} = ${choice}`)].join('\n'));
  };
  command.registeredArguments.forEach((argument, index) => withChoices(`argument ${name} ${index + 1}`, argument));
  for (const option of command.options)
    for (const flag of [option.short, option.long].filter(Boolean)) withChoices(`flag ${name} ${flag}`, option);
  for (const inner of command.commands)
    for (const word of [inner.name(), ...inner.aliases()]) print(inner, `${name} ${word}`);
}

// Format 1 does not export its program.
load('commander').Command.prototype.parseAsync = async function () {
  print(this, this.name());
};
// Without an argument, the program only prints its first screen.
process.argv.push('--help');
load('./driver/bin/prox-ops.js');
