import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { ValueObject } from '@colonnade/value';
import type { Command, CommandInput } from '../command.ts';
import type { ProfileSelection } from '../host/profiles.ts';

type NextStepSuggester = (
  input: CommandInput['args'] & CommandInput['options'],
  response: ValueObject,
) => string | undefined;

/** Builds a command line that can be pasted into a shell, whatever characters its values contain. */
function colonnade(strings: TemplateStringsArray, ...values: unknown[]): string {
  return `colonnade ${String.raw(strings, ...values.map(String).map(quoteShellWord))}`;
}

export function quoteShellWord(word: string): string {
  return /^[\w./:@,-]+$/u.test(word) ? word : shellQuote(word);
}

const suggestExplain: NextStepSuggester = ({ master, id }) => colonnade`explain ${id} --master ${master}`;
const suggestSubscriptionGet: NextStepSuggester = ({ service }) => colonnade`subscription get ${service}`;

/** The command that usually follows each change. Words in capitals are for the user to fill in. */
const NEXT_STEPS: Readonly<Record<string, NextStepSuggester>> = {
  'collection create': ({ id }) => colonnade`minion add MASTER MINION --collection ${id}`,
  'collection rule set': ({ id }) => colonnade`minion list --collection ${id}`,
  'events replay': (input, response) =>
    Number(response.count) > 0 ? suggestSubscriptionGet(input, response) : undefined,
  'events retry-hooks': () => colonnade`hooks history --event external-event`,
  'inventory send': ({ master, id }, { state }) =>
    state === 'pending' ? colonnade`minion set ${master} ${id}` : undefined,
  'key rotate': ({ name }) =>
    name === 'pillars' ? colonnade`key rewrap pillars --wait` : colonnade`key list`,
  'master create': () => colonnade`master module DIR`,
  'minion add': suggestExplain,
  'minion remove': suggestExplain,
  'minion set': suggestExplain,
  'repository create': ({ name }) => colonnade`pull DIR --repository ${name}`,
  'service create': ({ id, save }, { types }) => {
    if (save === undefined) return colonnade`service enrol ${id}`;
    const [first] = types as { type: string }[];
    if (first === undefined) return colonnade`subscription set ${id} PATTERN`;
    return colonnade`events publish ${first.type} DATA --key-file ${`${save}/key`}`;
  },
  'subscription set': (input, response) =>
    response.webhook
      ? colonnade`subscription secret ${input.service}`
      : suggestSubscriptionGet(input, response),
  'task create': (_, { id }) => colonnade`task state ${id} running`,
  'task state': ({ id }, { state }) =>
    state === 'running' ? colonnade`task state ${id} succeeded` : undefined,
  'technique init': ({ repository }) =>
    repository === undefined ? undefined : colonnade`technique write PATH DIR --repository ${repository}`,
  'template create': ({ id }) => colonnade`task create ${id} --minion MINION --values FILE`,
  'token create': ({ save, 'inventories-of': master }) => {
    if (master !== undefined) return undefined;
    return colonnade`login --profile NAME --url URL --token-file ${save === undefined ? 'FILE' : `${save}/token`}`;
  },
};

export function getNextStepSuggester(
  { path }: Command,
  { args, options }: CommandInput,
  { profile, url }: ProfileSelection,
): (response: ValueObject) => string | undefined {
  // Without these options, the step would go to the default installation.
  const selectionFlags = Object.entries({ profile, url }).flatMap(([name, value]) =>
    value === undefined ? [] : `--${name} ${quoteShellWord(value)}`,
  );
  return (response) => {
    const step = NEXT_STEPS[path.join(' ')]?.({ ...options, ...args } as CommandInput['args'], response);
    return step === undefined || step.startsWith('colonnade login ')
      ? step
      : [step, ...selectionFlags].join(' ');
  };
}
