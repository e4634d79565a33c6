import { VERSION } from '@colonnade/service-kit/version';
import { configureProxy } from './host/proxy.ts';
import { runCli } from './run.ts';

void configureProxy(process.env).then(async () => {
  const code = await runCli(process.argv.slice(2), process.env, VERSION);
  process.exitCode = code;
  // Force an exit: the NATS client cannot cancel a connection attempt to an unresponsive host, which would keep the
  // process alive for minutes.
  setInterval(() => {
    if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
  }, 1000).unref();
});
