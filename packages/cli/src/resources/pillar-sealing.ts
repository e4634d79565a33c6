import { ColonnadeError } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import {
  describeFieldPath,
  listMarkers,
  markScalarsSecret,
  type PathStep,
  setField,
  valueToOutline,
} from '@colonnade/value/outline';
import { IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import type { Session } from '../session.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss } from '../terminal/losses.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { getPillarFields, isWholeSecret, type Pillar, showResult } from '../terminal/results.ts';
import { FIELD_OPTION, parsePathOption } from './outline-input.ts';
import { formatMarkerPaths } from './outline-losses.ts';
import {
  buildConditionalRequest,
  describeHistoryLoss,
  readPillar,
  requireField,
  requirePillarOutline,
  writeOutline,
} from './outline-write.ts';
import { PILLAR_ARGUMENT, TARGET_OPTIONS } from './target.ts';

type Keys = readonly string[];

const TO_ALL_READERS = 'to everyone who can read the estate';

export const PILLAR_SEALING_COMMANDS = [
  defineCommand({
    path: 'pillar seal',
    summary: 'make a plain pillar, or one of its fields, a secret',
    details:
      'The plain values in the pillar’s history are permanently removed. If the field is a mapping or a list, each value in it becomes a secret field.',
    args: PILLAR_ARGUMENT,
    options: { ...TARGET_OPTIONS, ...FIELD_OPTION, ...IF_MATCH_OPTION, ...ACCEPT_LOSS_OPTION },
    examples: [
      ['pillar seal db_password --collection shop --yes', 'by name and target'],
      ['pillar seal postgres --collection shop --field user --yes', 'one field; the others stay readable'],
    ],
    calls: 'POST /pillars/:pid/seal',
    async run(session, input) {
      const { field, yes } = input.options;
      const pillar = await readPillar(session, input);
      if (field !== undefined)
        return await writeOutline(
          session,
          pillar,
          sealField(requirePillarOutline(pillar), parsePathOption(field)),
          { yes },
        );
      if (pillar.outline !== undefined) throw fieldRequiredError(pillar, 'seal');
      if (!pillar.is_secret) await confirmLoss(session, describeHistoryLoss(input.args.pillar), yes);
      const response = await session.api().call('POST /pillars/:pid/seal', buildConditionalRequest(pillar));
      await showResult(session, response, getPillarFields);
    },
  }),
  defineCommand({
    path: 'pillar unseal',
    summary: 'turn a secret or a secret field into a plain value',
    details:
      'Anyone who can read the estate can then see the value. Requires the secret:reveal permission. With --except, a whole secret is split into fields in a single write, so the excepted fields are never stored unencrypted.',
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      ...FIELD_OPTION,
      except: { value: 'PATH', repeat: true, help: 'keep this field secret; repeatable' },
      ...IF_MATCH_OPTION,
      ...YES_OPTION,
    },
    examples: [
      ['pillar unseal db_password --collection shop --yes', 'by name and target'],
      ['pillar unseal postgres --collection shop --field password --yes', 'one secret field'],
      ['pillar unseal db --collection shop --except password --yes', 'unseal everything except one field'],
    ],
    calls: 'POST /pillars/:pid/unseal',
    async run(session, input) {
      const { field, yes } = input.options;
      const except = input.options.except.map((path) => parsePathOption(path, '--except'));
      const pillar = await readPillar(session, input);
      if (field === undefined && except.length === 0) {
        if (pillar.outline !== undefined) throw fieldRequiredError(pillar, 'unseal');
        await confirm(`show the secret ${input.args.pillar} ${TO_ALL_READERS}`, yes);
        const response = await session
          .api()
          .call('POST /pillars/:pid/unseal', buildConditionalRequest(pillar));
        return await showResult(session, response, getPillarFields);
      }
      if (session.review === 'propose') {
        // The server decrypts the fields when the proposal is applied, so that the proposal holds no plaintext.
        await confirm(`propose to show secret fields of ${pillar.name} ${TO_ALL_READERS}`, yes);
        const body = { field, except: [...input.options.except] };
        return void (await session
          .api()
          .call('POST /pillars/:pid/unseal', { ...buildConditionalRequest(pillar), body }));
      }
      if (field === undefined && isWholeSecret(pillar))
        return await writeOutline(session, pillar, await decryptWhole(session, pillar, except, yes), {
          yes: true,
        });
      await confirmFields(pillar, parsePathOption(field ?? ''), except, yes);
      const body = { field: field ?? '', except: [...input.options.except] };
      const response = await session
        .api()
        .call('POST /pillars/:pid/unseal', { ...buildConditionalRequest(pillar), body });
      await showResult(session, response, getPillarFields);
    },
  }),
];

function fieldRequiredError({ name }: Pillar, verb: string): ColonnadeError {
  return new ColonnadeError(
    'conflict',
    `${name} is a structured value: "colonnade pillar ${verb} --field PATH" ${verb}s one field, and --field '' ${verb}s all of them`,
  );
}

/** @throws ColonnadeError `not_found` | `conflict` */
function sealField(outline: Value, keys: Keys): Value {
  const sealed = markScalarsSecret(requireField(outline, keys).value);
  if (listMarkers(sealed).some(({ tag }) => tag === '!secret')) return setField(outline, keys, sealed);
  throw new ColonnadeError(
    'conflict',
    `${describeFieldPath(keys)} has no plain value to seal: it is empty, already a secret, or a reference`,
  );
}

/** Reveals a whole secret and returns an outline in which only the fields in `except` stay secret. */
async function decryptWhole(session: Session, pillar: Pillar, except: Keys[], yes: boolean): Promise<Value> {
  const secretPaths = formatMarkerPaths(except.map((path) => ({ path })));
  await confirm(`show all of the secret ${pillar.name} but ${secretPaths} ${TO_ALL_READERS}`, yes);
  const { value } = await session.api().call('POST /pillars/:pid/reveal', { params: { pid: pillar.pid } });
  const decrypted = valueToOutline(value);
  return except.reduce(
    (outline, keys) => setField(outline, keys, markScalarsSecret(requireField(decrypted, keys).value)),
    decrypted,
  );
}

/** Asks before the secret fields at and below a path become plain. */
async function confirmFields(pillar: Pillar, keys: Keys, except: Keys[], yes: boolean): Promise<void> {
  const outline = requirePillarOutline(pillar);
  const createSubtreeMatcher = (rootKeys: Keys) => {
    const steps = requireField(outline, rootKeys).path;
    return (path: readonly PathStep[]) => steps.every((step, i) => path[i] === step);
  };
  const isSelected = createSubtreeMatcher(keys);
  const exceptions = except.map(createSubtreeMatcher);
  const fields = listMarkers(outline).filter(
    ({ tag, path }) => tag === '!sealed' && isSelected(path) && !exceptions.some((matches) => matches(path)),
  );
  if (fields.length === 0)
    throw new ColonnadeError(
      'conflict',
      `${describeFieldPath(keys, pillar.name)} has no secret field to unseal; "colonnade pillar get" shows each as !sealed`,
    );
  await confirm(`show ${formatMarkerPaths(fields)} of ${pillar.name} ${TO_ALL_READERS}`, yes);
}
