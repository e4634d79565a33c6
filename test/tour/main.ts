// `npm run tour` shows each of the six services at work on a throwaway installation.
import { once } from 'node:events';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { findOrInstallServers, NATS_SERVER_SPEC, REDIS_SERVER_SPEC } from '@colonnade/embedded/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { startTourInstallation, type TourInstallation } from './installation.ts';
import { createNarrator } from './narrator.ts';
import { formatSummary, getErrorMessage, hasFailed, runSteps } from './run-steps.ts';
import { auditStep } from './steps/audit.ts';
import { certificatesStep } from './steps/certificates.ts';
import { eventsStep } from './steps/events.ts';
import { hooksStep } from './steps/hooks.ts';
import { keysStep } from './steps/keys.ts';
import { pillarsStep } from './steps/pillars.ts';

const USAGE = `npm run tour -- [options]

Shows each of Colonnade's six services at work on a throwaway installation, printing every command
and checking its result. The last step needs openssl and micromamba, and is skipped without them.

  --keep    leave the installation running until Ctrl-C, and print a link to its console

Exits with 0 if no step failed, 1 if one did, 2 for invalid options, and 130 if it was interrupted.
`;

const STEPS = [pillarsStep, eventsStep, hooksStep, auditStep, keysStep, certificatesStep];
const EXIT = { ok: 0, failed: 1, usage: 2, interrupted: 130 } as const;

const narrator = createNarrator(process.stdout);

async function main(): Promise<number> {
  const options = readOptions();
  if (options === undefined) return EXIT.usage;
  if (options.help) {
    process.stdout.write(USAGE);
    return EXIT.ok;
  }
  if (!(await installServers())) return EXIT.failed;
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
  // The reader has left, as in `npm run tour | head`.
  process.stdout.on('error', () => stop.abort());

  const dir = await tempDir('tour');
  const code = await runTour(dir.path, options.keep, stop.signal).catch((error: unknown) => {
    if (stop.signal.aborted) return EXIT.interrupted;
    narrator.say(`The tour failed: ${getErrorMessage(error)}`);
    return EXIT.failed;
  });
  if (code === EXIT.failed)
    narrator.say(`Everything has stopped. The logs and data are still in ${dir.path}`);
  else await dir[Symbol.asyncDispose]();
  return code;
}

function readOptions(): { keep: boolean; help: boolean } | undefined {
  const flag = { type: 'boolean', default: false } as const;
  try {
    return parseArgs({ options: { keep: flag, help: { ...flag, short: 'h' } } }).values;
  } catch (error) {
    process.stderr.write(`${getErrorMessage(error)}\n\n${USAGE}`);
    return undefined;
  }
}

/** `colonnade start` would install them too, but in the background, where it can't show progress or ask. */
async function installServers(): Promise<boolean> {
  const report = (text: string) => console.error(`colonnade: ${text}`);
  try {
    await findOrInstallServers({ nats: NATS_SERVER_SPEC, redis: REDIS_SERVER_SPEC }, { report });
    return true;
  } catch (error) {
    report(getErrorMessage(error));
    return false;
  }
}

async function runTour(dir: string, keep: boolean, signal: AbortSignal): Promise<number> {
  await using installation = await startTourInstallation(dir, narrator, signal);
  const outcomes = await runSteps(STEPS, installation, signal);
  if (!keep && !signal.aborted && !hasFailed(outcomes))
    narrator.say('To open the console or try your own commands, run "npm run tour -- --keep".');
  narrator.heading('Summary');
  narrator.output(formatSummary(outcomes));
  if (signal.aborted) return EXIT.interrupted;
  if (hasFailed(outcomes)) return EXIT.failed;
  if (keep) await keepOpen(installation, signal);
  return EXIT.ok;
}

async function keepOpen(
  { consoleLink, envFile, colonnade }: TourInstallation,
  signal: AbortSignal,
): Promise<void> {
  const interrupted = once(signal, 'abort');
  narrator.say('The installation is still running. This link signs you in to its console once:');
  narrator.output(consoleLink);
  narrator.say('To run commands like the ones above, start with this in another terminal:');
  narrator.command(`. ${envFile}`);
  narrator.say(
    "The Exchange is red on the console's System screen, because step 2 left a dead letter on purpose. To clear it, redeliver the event and receive it:",
  );
  narrator.command('colonnade events replay billing');
  narrator.command('colonnade events receive --key-file billing/key');
  narrator.say('Ctrl-C stops everything and deletes the folder.');
  await Promise.race([interrupted, colonnade.exited]);
  if (!signal.aborted) throw new Error('"colonnade start" ended unexpectedly');
}

process.exitCode = await main();
