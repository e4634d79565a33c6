import { parseArgs } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';
import type { StoreKind } from './system.ts';

export type FaultOptions = {
  seed: number;
  faults: number;
  store: StoreKind;
  cluster: boolean;
  limitMs: number;
  json: boolean;
  help: boolean;
};

export const usage = `npm run faults -- [options]

  --seed N        determines the faults and their order (random by default)
  --faults N      number of faults to inject (200)
  --store KIND    sqlite (default) or mongo
  --cluster       three each of MongoDB, NATS, Redis and Sentinel, and two of each service
  --minutes N     stop injecting faults after this many minutes (30)
  --json          print the result as JSON

Exits with 0 if every promise held, 1 if one was broken or the run failed, and 2 for invalid options.
`;

/** @throws ColonnadeError `bad_request` */
export function parseFaultOptions(args: readonly string[], generateSeed: () => number): FaultOptions {
  const { values } = parseFlags(args);
  const { cluster = false, store = cluster ? 'mongo' : 'sqlite' } = values;
  if (cluster && store !== 'mongo')
    throw new ColonnadeError('bad_request', '--cluster: requires the mongo store');
  if (store !== 'sqlite' && store !== 'mongo')
    throw new ColonnadeError('bad_request', '--store: must be sqlite or mongo');
  return {
    seed:
      values.seed === undefined ? generateSeed() : parseIntegerOption('seed', values.seed, 0, 2 ** 31 - 1),
    faults: parseIntegerOption('faults', values.faults ?? '200', 1, 100_000),
    limitMs: parseIntegerOption('minutes', values.minutes ?? '30', 1, 24 * 60) * 60_000,
    store,
    cluster,
    json: values.json ?? false,
    help: values.help ?? false,
  };
}

function parseFlags(args: readonly string[]) {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  try {
    const options = {
      seed: text,
      faults: text,
      store: text,
      cluster: flag,
      minutes: text,
      json: flag,
      help: flag,
    };
    return parseArgs({ args: [...args], options, strict: true, allowPositionals: false });
  } catch (cause) {
    throw new ColonnadeError('bad_request', (cause as Error).message, { cause });
  }
}

function parseIntegerOption(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (/^[0-9]+$/u.test(text) && value >= min && value <= max) return value;
  throw new ColonnadeError('bad_request', `--${name}: must be a whole number from ${min} to ${max}`);
}
