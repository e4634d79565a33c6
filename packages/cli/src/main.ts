import { obeyProxy } from './host/proxy.ts';
import { run } from './run.ts';

/** The command has the version of the repository. */
const VERSION = '0.3.0';

void obeyProxy(process.env).then(async () => {
  const code = await run(process.argv.slice(2), process.env, VERSION);
  process.exitCode = code;
});
