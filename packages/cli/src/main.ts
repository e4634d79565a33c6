import { obeyProxy } from './host/proxy.ts';
import { run } from './run.ts';

/** The command has the version of the repository. */
const VERSION = '0.4.0';

void obeyProxy(process.env).then(async () => {
  const code = await run(process.argv.slice(2), process.env, VERSION);
  process.exitCode = code;
  // The NATS client cannot cancel its attempt to reach a silent host, which would keep the process alive for minutes.
  setInterval(() => {
    if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
  }, 1000).unref();
});
