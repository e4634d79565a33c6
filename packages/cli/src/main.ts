import { VERSION } from '@colonnade/service-kit/version';
import { runCli } from './run.ts';

void runCli(process.argv.slice(2), process.env, VERSION).then((code) => {
  process.exitCode = code;
  // Force an exit: the NATS client cannot cancel a connection attempt to an unresponsive host, which would keep the
  // process alive for minutes.
  setInterval(() => {
    if (process.stdout.writableLength + process.stderr.writableLength === 0) process.exit();
  }, 1000).unref();
});
