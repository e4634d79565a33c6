import { writeFile } from 'node:fs/promises';
import { ColonnadeError, getLookupName, hasEncMarker } from '@colonnade/contracts';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import {
  describeValueShape,
  describeValueType,
  getValueType,
  stringifyOrdered,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import {
  describeFieldPath,
  formatFieldPath,
  formatOutline,
  getMarkerContent,
  getMarkerTag,
  isScalarTag,
  listMarkers,
  markScalarsSecret,
  outlineToValue,
  setField,
} from '@colonnade/value/outline';
import { IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { escapeText } from '../terminal/escape.ts';
import {
  readPillarValue,
  SECRET_INPUT_HELP,
  VALUE_FILE_OPTIONS,
  type ValueOptions,
} from '../terminal/input.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss } from '../terminal/losses.ts';
import { confirm } from '../terminal/prompt.ts';
import { getPillarFields, isWholeSecret, type Pillar, showResult } from '../terminal/results.ts';
import { asSecretFields, FIELD_OPTION, parsePathOption } from './outline-input.ts';
import {
  buildConditionalRequest,
  readPillar,
  requireField,
  requirePillarOutline,
  writeOutline,
} from './outline-write.ts';
import { toPerMinionValueError } from './per-minion-advice.ts';
import { findProposedSecret } from './proposed-secret.ts';
import {
  coerceToOldType,
  describeTypeChange,
  rejectIfJsonAsText,
  warnAboutStringField,
} from './secret-type.ts';
import { PILLAR_ARGUMENT, resolvePid, TARGET_OPTIONS } from './target.ts';

type ReplaceOptions = ValueOptions & { yes: boolean };

export const PILLAR_SECRET_COMMANDS = [
  defineCommand({
    path: 'pillar replace',
    summary: 'replace the value of a secret in one step',
    details: `The secret keeps its pid and target. A secret or field keeps its type if the input is JSON of that type. ${SECRET_INPUT_HELP}`,
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      ...FIELD_OPTION,
      ...VALUE_FILE_OPTIONS,
      ...IF_MATCH_OPTION,
      ...ACCEPT_LOSS_OPTION,
    },
    examples: [
      ['pillar replace db_password --collection shop', 'prompt for the value without echoing it'],
      ['pillar replace tls_key --collection shop --value-file tls.key', 'a string from a file'],
      ['pillar replace db --collection shop --value-file db.yaml', 'a mapping from a file'],
      ['pillar replace postgres --collection shop --field password', 'one secret field'],
    ],
    calls: ['POST /pillars/:pid/replace'],
    async run(session, input) {
      const { field } = input.options;
      const keys = parsePathOption(field ?? '');
      const pillar = await readPillar(session, input);
      if (field !== undefined || pillar.outline !== undefined)
        return await replaceField(session, pillar, keys, input.options);
      if (!pillar.is_secret)
        throw new ColonnadeError('conflict', 'this pillar is not a secret', { reason: 'not_secret' });
      await replaceWhole(session, pillar, input.options);
    },
  }),
  defineCommand({
    path: 'pillar reveal',
    args: { pillar: { ...PILLAR_ARGUMENT.pillar, optional: true } },
    summary: 'show the value of a secret',
    details:
      'Every reveal is recorded in the audit log. Strings are printed as is, with no newline added when piped. Binary values are written raw to a pipe or file, and shown as base64 on a terminal. Other values are printed as JSON. References are not followed. An admin can reveal a deleted minion’s generated value by its pid, which "pillar deleted" shows. With --proposal, a name needs no target, and you can omit the pillar if the proposal has only one with secrets.',
    options: {
      ...TARGET_OPTIONS,
      ...FIELD_OPTION,
      proposal: { value: 'ID', help: 'show the secret that this open proposal would write' },
      'output-file': { value: 'FILE', help: 'write the value to a new file with mode 0600 instead' },
    },
    examples: [
      ['pillar reveal db_password --collection shop', 'on the terminal'],
      ['pillar reveal tls_key --collection shop --output-file tls.key', 'to a private file'],
      ['pillar reveal postgres --collection shop --field password', 'one secret field'],
      ['pillar reveal --proposal 0my5sy05jf91', 'before you approve it'],
    ],
    calls: 'POST /pillars/:pid/reveal',
    async run(session, input) {
      const { field, proposal, 'output-file': file } = input.options;
      const { pillar } = input.args;
      const api = session.api();
      const proposed =
        proposal === undefined ? undefined : await findProposedSecret(api, proposal, pillar, input.options);
      if (proposed === undefined && pillar === undefined)
        throw usageError('specify a pillar, or --proposal ID');
      const params = {
        pid: proposed?.pid ?? (await resolvePid(api, { ...input, args: { pillar: pillar ?? '' } })),
      };
      const response = await api
        .call('POST /pillars/:pid/reveal', { params, query: { field, proposal } })
        .catch(async (error: unknown) => {
          if (proposed !== undefined) throw error;
          throw (await toPerMinionValueError(api, params.pid, field ?? '', error)) ?? error;
        });
      const { out, json } = session;
      if (json && file === undefined) return await out.json(response);
      const isTerminal = file === undefined && out.isTerminal;
      const secret = json
        ? stringifyOrdered(response)
        : await formatRevealedSecret(session, response, isTerminal, proposed?.is_whole);
      if (file === undefined) return await out.write(isTerminal ? `${escapeText(String(secret))}\n` : secret);
      await writeFile(file, secret, { mode: 0o600, flag: 'wx' }).catch(
        createFileErrorHandler(file, 'cannot be created'),
      );
      keepFileOutOfGit(file);
    },
  }),
];

/**
 * @param isTerminal whether the output is a terminal, which must not receive raw bytes
 * @param isWhole whether the pillar is encrypted as a whole, if that is already known
 */
async function formatRevealedSecret(
  session: Session,
  { pid, value }: { pid: string; value: Value },
  isTerminal: boolean,
  isWhole: boolean | undefined,
): Promise<string | Buffer> {
  if (typeof value === 'string') return value;
  if (!isScalarTag(getMarkerTag(value))) return stringifyOrdered(value);
  // In a whole secret, a key such as "!binary" is an ordinary key.
  const pillar =
    isWhole === undefined && (await session.api().tryCall('GET /pillars/:pid', { params: { pid } }));
  if (pillar ? isWholeSecret(pillar) : isWhole) return stringifyOrdered(value);
  if (isTerminal || getMarkerTag(value) === '!int') return formatOutline(value);
  return Buffer.from(String(getMarkerContent(value as ValueObject)), 'base64');
}

async function replaceWhole(session: Session, pillar: Pillar, options: ReplaceOptions): Promise<void> {
  const api = session.api();
  const request = buildConditionalRequest(pillar);
  // Prompt only now that we know there is a secret to replace.
  const content = await readPillarValue(session.out, options, { isSecret: true });
  const plainValue = outlineToValue(content);
  if (plainValue === undefined) {
    await confirm(`turn the whole secret ${pillar.name} into secret fields`, options.yes);
    return await writeOutline(session, pillar, asSecretFields(session.out, content), options);
  }
  const isSealed = hasEncMarker(plainValue);
  // A secret whose type can't be read must still be replaceable.
  const typeResponse = isSealed
    ? undefined
    : await api.tryCall('GET /pillars/:pid/type', { params: request.params });
  const oldType = typeResponse?.type ?? undefined;
  const value = coerceToOldType(session.out, plainValue, oldType, options);
  rejectIfJsonAsText(value, oldType, options);
  const text = isSealed ? undefined : describeTypeChange(value, oldType, options);
  if (text !== undefined) await confirmLoss(session, { text, isLoss: true }, options.yes);
  const response = await api.call('POST /pillars/:pid/replace', { ...request, body: { value } });
  await showResult(session, response, getPillarFields);
  const oldTypeSuffix =
    oldType === undefined || oldType === getValueType(value) ? '' : `; it was ${describeValueType(oldType)}`;
  if (!isSealed) session.out.note(`the secret is saved: ${describeValueShape(value)}${oldTypeSuffix}`);
}

async function replaceField(
  session: Session,
  pillar: Pillar,
  keys: readonly string[],
  options: ReplaceOptions,
): Promise<void> {
  const before = requirePillarOutline(pillar);
  const { value: oldValue } = requireField(before, keys);
  if (getMarkerTag(oldValue) !== '!sealed')
    throw new ColonnadeError('conflict', describeUnreplaceableField(pillar, keys, oldValue));
  const content = await readPillarValue(session.out, options, { isSecret: true });
  const request = { params: { pid: pillar.pid }, query: { field: formatFieldPath(keys) || undefined } };
  const type = (await session.api().tryCall('GET /pillars/:pid/type', request))?.type ?? undefined;
  const value = coerceToOldType(session.out, content, type, options);
  const secret = markScalarsSecret(value);
  if (getMarkerTag(secret) !== '!secret')
    throw new ColonnadeError(
      'value_invalid',
      'a secret field holds a single string, number, boolean or binary value, so nothing was stored; to store the input unparsed, use --as text',
    );
  const text = type && describeTypeChange(value, type, options);
  if (text !== undefined) await confirmLoss(session, { text, isLoss: true }, options.yes);
  await writeOutline(session, pillar, setField(before, keys, secret), options);
  if (type === undefined) warnAboutStringField(session.out, content, options);
}

function describeUnreplaceableField({ name }: Pillar, keys: readonly string[], field: Value): string {
  const label = describeFieldPath(keys, name);
  if (getMarkerTag(field) === '!generate')
    return `${label} is generated: "colonnade ${getLookupName(name) === undefined ? 'pillar' : 'secret'} rotate" replaces it`;
  const inner = listMarkers(field).find(({ tag }) => tag === '!sealed');
  if (inner !== undefined)
    return `${label} has secret fields: name one, as in --field ${describeFieldPath([...keys, ...inner.path])}`;
  return `${label} is not a secret field: change it with "colonnade pillar set --field", and add --secret to encrypt it`;
}
