import { parseArgs } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';

export const formatUsage = (
  figures: readonly { name: string; about: string }[],
) => `npm run bench -- [figure …] [options]

${figures.map(({ name, about }) => `  ${name.padEnd(14)}  ${about}`).join('\n')}

  --repeats N   number of rounds after the warm-up (5); each runs Colonnade and its baseline in turn
  --ms N        length of one trial in milliseconds (2000)
  --large       also measure the sizes that take minutes and gigabytes
  --markdown    print the table as Markdown, without comparing it with the last run
  --kept        print the saved results instead of measuring
  --json FILE   file to compare with and save the results to (.colonnade/bench.json)
`;

/** @throws ColonnadeError `bad_request` */
export function readBenchOptions(args: readonly string[], figureNames: readonly string[]) {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const options = {
    repeats: text,
    ms: text,
    large: flag,
    json: text,
    help: flag,
    markdown: flag,
    kept: flag,
  };
  let parsed: ReturnType<typeof parseArgs<{ options: typeof options; allowPositionals: true }>>;
  try {
    parsed = parseArgs({ args: [...args], options, strict: true, allowPositionals: true });
  } catch (cause) {
    throw new ColonnadeError('bad_request', (cause as Error).message, { cause });
  }
  const { values, positionals } = parsed;
  const unknownNames = positionals.filter((name) => !figureNames.includes(name));
  if (unknownNames.length > 0)
    throw new ColonnadeError('bad_request', `no such figure: ${unknownNames.join(', ')}`);
  return {
    names: positionals.length > 0 ? positionals : figureNames,
    repeats: parseWholeNumber('repeats', values.repeats ?? '5', 100),
    trialMs: parseWholeNumber('ms', values.ms ?? '2000', 600_000),
    large: values.large ?? false,
    file: values.json,
    help: values.help ?? false,
    markdown: values.markdown ?? false,
    kept: values.kept ?? false,
  };
}

function parseWholeNumber(name: string, text: string, max: number): number {
  const value = Number(text);
  if (/^[1-9][0-9]*$/u.test(text) && value <= max) return value;
  throw new ColonnadeError('bad_request', `--${name}: must be a whole number from 1 to ${max}`);
}
