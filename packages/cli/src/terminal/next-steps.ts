import type { ValueObject } from '@colonnade/value';
import type { Command, Given } from '../command.ts';
import type { Chosen } from '../host/profiles.ts';

type Suggest = (given: Given['args'] & Given['options'], answer: ValueObject) => string | undefined;

/** Builds a command line that can be pasted into a shell, whatever characters its values contain. */
function colonnade(parts: TemplateStringsArray, ...values: unknown[]): string {
  return `colonnade ${String.raw(parts, ...values.map(String).map(quote))}`;
}

function quote(word: string): string {
  return /^[\w./:@,-]+$/u.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

const explain: Suggest = ({ master, id }) => colonnade`explain ${id} --master ${master}`;
const getSubscription: Suggest = ({ service }) => colonnade`subscription get ${service}`;

/** The command that usually follows each change. Words in capitals are for the user to fill in. */
const NEXT_STEPS: Readonly<Record<string, Suggest>> = {
  'collection create': ({ id }) => colonnade`minion add MASTER MINION --collection ${id}`,
  'collection rule set': ({ id }) => colonnade`minion list --collection ${id}`,
  'events replay': (given, answer) => (Number(answer.count) > 0 ? getSubscription(given, answer) : undefined),
  'events retry-hooks': () => colonnade`hooks history --event external-event`,
  'inventory send': ({ master, id }, { state }) =>
    state === 'pending' ? colonnade`minion set ${master} ${id}` : undefined,
  'key rotate': ({ name }) =>
    name === 'pillars' ? colonnade`key rewrap pillars --wait` : colonnade`key list`,
  'master create': () => colonnade`master module DIR`,
  'minion add': explain,
  'minion remove': explain,
  'minion set': explain,
  'repository create': ({ name }) => colonnade`pull DIR --repository ${name}`,
  'review enable': () => colonnade`repository create NAME --all`,
  'service create': ({ id, save }, { types }) => {
    if (save === undefined) return colonnade`service enrol ${id}`;
    const [first] = types as { type: string }[];
    if (first === undefined) return colonnade`subscription set ${id} PATTERN`;
    return colonnade`events publish ${first.type} DATA --key-file ${`${save}/key`}`;
  },
  'subscription set': (given, answer) =>
    answer.webhook ? colonnade`subscription secret ${given.service}` : getSubscription(given, answer),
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

export function nextStepOf(
  { path }: Command,
  { args, options }: Given,
  { profile, url }: Chosen,
): (answer: ValueObject) => string | undefined {
  // Without these options, the step would go to the default installation.
  const chosen = Object.entries({ profile, url }).flatMap(([name, value]) =>
    value === undefined ? [] : `--${name} ${quote(value)}`,
  );
  return (answer) => {
    const step = NEXT_STEPS[path.join(' ')]?.({ ...options, ...args } as Given['args'], answer);
    return step === undefined || step.startsWith('colonnade login ') ? step : [step, ...chosen].join(' ');
  };
}
