import { run } from './run.ts';

/** The command has the version of the repository. */
const VERSION = '0.1.0';

void run(process.argv.slice(2), process.env, VERSION).then((code) => {
  process.exitCode = code;
});
