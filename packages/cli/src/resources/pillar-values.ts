import { formatLookupExpression, isLookupPillar } from '@colonnade/api-client/lookups';
import { ColonnadeError, getLookupName, hasEncMarker } from '@colonnade/contracts';
import { describeValueShape, stringifyOrdered, type Value } from '@colonnade/value';
import {
  formatOutline,
  getGeneratedValue,
  listMarkers,
  mapMarkers,
  outlineToValue,
  setField,
  stripGeneratedState,
} from '@colonnade/value/outline';
import { defineApiCommand, IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describePillarWithUsers } from '../descriptions/secrets.ts';
import { usageError } from '../errors.ts';
import { NOT_SECRET_OPTION } from '../not-secret.ts';
import { escapeLine } from '../terminal/escape.ts';
import {
  INLINE_VALUE_OPTION,
  VALUE_FILE_OPTIONS,
  VALUE_INPUT_HELP,
  warnIfConfusableName,
} from '../terminal/input.ts';
import { YES_OPTION } from '../terminal/prompt.ts';
import { getPillarFields, isWholeSecret, type Pillar, showResult } from '../terminal/results.ts';
import {
  asSecretFields,
  buildNewPillarContent,
  type ContentOptions,
  FIELD_OPTION,
  listContentOptions,
  MARKER_OPTIONS,
  parsePathOption,
  readPillarContent,
  withUsageErrors,
} from './outline-input.ts';
import {
  buildConditionalRequest,
  printSecretFieldNotes,
  readPillar,
  requireField,
  requirePillarOutline,
  warnAboutLongLivedCertificates,
  writeOutline,
} from './outline-write.ts';
import { warnAboutStringField } from './secret-type.ts';
import { PILLAR_ARGUMENT, PILLAR_LOOKUP, requireTarget, TARGET_OPTIONS } from './target.ts';

const TAG_DETAILS =
  'YAML may use the tags !secret, !ref, !text, !secret-ref, !secret-text, !generate, !remove and !!binary. Standard input, --value and .sls files are parsed as YAML only with --as yaml. An empty !secret keeps the secret field stored at that path; in a list, or for a new field, the command prompts for the value.';
const HIDDEN_OPTION = { hidden: { help: 'minions get the pillar only through references' } };

export const PILLAR_VALUE_COMMANDS = [
  defineApiCommand('pillar create', {
    summary: 'create a pillar, plain or secret',
    details: `${VALUE_INPUT_HELP} ${TAG_DETAILS} A value that looks like a password needs --secret or --not-secret. For a secret that a pillar tree looks up, use "secret create".`,
    args: { name: { help: 'the key under which minions receive it' } },
    options: {
      ...TARGET_OPTIONS,
      secret: { help: 'encrypt the value before it is stored' },
      ...NOT_SECRET_OPTION,
      ...INLINE_VALUE_OPTION,
      ...VALUE_FILE_OPTIONS,
      ...MARKER_OPTIONS,
      ...HIDDEN_OPTION,
    },
    examples: [
      [`pillar create motd --base --value 'good morning'`, 'a string for every minion'],
      ['pillar create vhosts --collection shop --value-file vhosts.yaml', 'a value from a file'],
      ['pillar create db_password --collection shop --secret', 'a secret, entered at a hidden prompt'],
      [
        'pass show db | colonnade pillar create db_password --collection shop --secret',
        'a secret from a program',
      ],
      [
        'pillar create shared/mail --base --hidden --generate password',
        'a password that other pillars can refer to',
      ],
      ['pillar create greeting --base --ref motd', 'a reference to each minion’s motd'],
    ],
    calls: 'POST /pillars',
    async body({ args: { name }, options: givenOptions }, out) {
      const target = requireTarget(givenOptions);
      const options = withLookupInput(name, givenOptions);
      warnIfConfusableName(out, name);
      const isLookup = getLookupName(name) !== undefined;
      const content = await readPillarContent(out, options, { allowEmpty: !options.secret, isLookup });
      return { ...target, name, ...(await buildNewPillarContent(out, content, options)) };
    },
    async print(session, pillar, _input, { value = null, is_secret, outline = null }) {
      await showResult(session, pillar, getPillarFields);
      if (is_secret && !hasEncMarker(value))
        session.out.note(`the secret is saved: ${describeValueShape(value)}`);
      printSecretFieldNotes(session.out, outline, null);
      warnAboutLongLivedCertificates(session.out, pillar);
      if (!session.isHumanReadable || !isLookupPillar(pillar)) return;
      await session.out.line('Paste this after its key in a pillar file:');
      await session.out.line(
        `  ${escapeLine(formatLookupExpression(pillar.name, outline ?? pillar.outline))}`,
      );
    },
  }),
  defineApiCommand('pillar get', {
    ...PILLAR_LOOKUP,
    summary: 'show one pillar',
    details:
      'A secret’s value is masked, and a secret field appears as !sealed ID; see "pillar reveal". References are not followed; see "explain".',
    options: { ...TARGET_OPTIONS, 'value-only': { help: 'print only the value, as JSON' }, ...FIELD_OPTION },
    examples: [
      ['pillar get motd --base', 'by name and target'],
      ['pillar get 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', 'by pid'],
      ['pillar get motd --base --value-only', 'only the value, for a script'],
      ['pillar get postgres --collection shop --field port', 'one field'],
    ],
    calls: 'GET /pillars/:pid',
    async print(session, pillar, { options: { field, 'value-only': isValueOnly } }) {
      if (field === undefined && !isValueOnly)
        return await showResult(session, pillar, getPillarFields, describePillarWithUsers);
      const text =
        field === undefined
          ? stringifyOrdered(
              pillar.outline === undefined ? pillar.value : stripGeneratedState(pillar.outline),
            )
          : formatField(pillar, field, isValueOnly || session.json);
      await session.out.line(session.out.isTerminal ? escapeLine(text) : text);
    },
  }),
  defineCommand({
    path: 'pillar set',
    summary: 'change the value of a pillar or one of its fields',
    details: `${VALUE_INPUT_HELP} ${TAG_DETAILS} The command asks before dropping a secret field or a generated value. To change a secret, use "pillar replace". On its own, --hidden or --visible keeps the value and reads no input.`,
    args: PILLAR_ARGUMENT,
    options: {
      ...TARGET_OPTIONS,
      ...FIELD_OPTION,
      secret: { help: 'with --field: encrypt the field' },
      ...NOT_SECRET_OPTION,
      ...INLINE_VALUE_OPTION,
      ...VALUE_FILE_OPTIONS,
      ...MARKER_OPTIONS,
      ...HIDDEN_OPTION,
      visible: { help: 'deliver a hidden pillar to minions again; requires the secret:reveal permission' },
      ...IF_MATCH_OPTION,
      ...YES_OPTION,
    },
    examples: [
      [`pillar set motd --base --value '{"text":"hello","level":1}'`, 'a value on the command line'],
      ['pillar set vhosts --collection shop --value-file vhosts.yaml', 'a value from a file'],
      ['pillar set postgres --collection shop --field port --value 5433', 'one field'],
      [
        'pillar set postgres --collection shop --field banner --ref motd',
        'a field that refers to another pillar',
      ],
      ['pillar set postgres --collection shop --field admin --generate password', 'a generated field'],
    ],
    calls: 'PUT /pillars/:pid',
    async run(session, input) {
      const { options } = input;
      const { field, secret, yes } = options;
      if (options.hidden && options.visible) throw usageError('use either --hidden or --visible, not both');
      if (secret && field === undefined)
        throw usageError('--secret requires --field; to change a whole secret, use "pillar replace"');
      const hidden = options.hidden || options.visible ? options.hidden : undefined;
      const keys = field === undefined ? undefined : parsePathOption(field);
      const pillar = await readPillar(session, input);
      if (options.hidden && isWholeSecret(pillar))
        throw new ColonnadeError(
          'secret_immutable',
          `${pillar.name} is encrypted as a whole, so it can't be hidden: delete it, and create it again with --secret --hidden`,
          { field: '--hidden' },
        );
      const readContent = () => readPillarContent(session.out, options, { isLookup: isLookupPillar(pillar) });
      const write = (outline: Value) => writeOutline(session, pillar, outline, { hidden, yes });
      if (keys !== undefined) {
        const before = requirePillarOutline(pillar);
        const content = await readContent();
        const value = secret ? asSecretFields(session.out, content) : content;
        await write(withUsageErrors('--field', () => setField(before, keys, value)));
        if (secret) warnAboutStringField(session.out, content, options);
        return;
      }
      if (hidden !== undefined && listContentOptions(options).length === 0)
        return await write(requirePillarOutline(pillar));
      const content = await readContent();
      const value = outlineToValue(content);
      if (isWholeSecret(pillar) && hidden === undefined && value !== undefined) {
        // Send the request anyway, so that pillar-api refuses it and records the attempt.
        const response = await session
          .api()
          .call('PUT /pillars/:pid', { ...buildConditionalRequest(pillar), body: { value } });
        return await showResult(session, response, getPillarFields);
      }
      if (containsSecret(requirePillarOutline(pillar)) && value !== undefined)
        throw plainOverOutlineError(pillar);
      // `get --value-only` prints markers as JSON. Feeding that back in would turn them into ordinary keys.
      if (pillar.outline !== undefined && value !== undefined && outlineToValue(value) === undefined)
        throw new ColonnadeError(
          'conflict',
          `the markers in ${pillar.name} would become ordinary keys: use --field, or YAML with tags`,
        );
      await write(content);
    },
  }),
];

/** pillar-api encrypts every lookup secret, so its value is read as with --secret: without an echo, and as it is typed. */
function withLookupInput<Options extends ContentOptions & { hidden: boolean }>(
  name: string,
  options: Options,
): Options {
  const isInline = listContentOptions(options).some(
    (option) => option === 'value' || option in MARKER_OPTIONS,
  );
  return getLookupName(name) === undefined || isInline ? options : { ...options, hidden: true, secret: true };
}

/**
 * Formats one field. The path may lead into a generated value, for example to read a public key.
 * @throws ColonnadeError
 */
function formatField(pillar: Pillar, field: string, isJson: boolean): string {
  const delivered = mapMarkers(
    requirePillarOutline(pillar),
    ({ tag, marker }) => (tag === '!generate' && getGeneratedValue(marker)) || marker,
  );
  const { value } = requireField(delivered, parsePathOption(field));
  const plain = outlineToValue(value);
  if (plain !== undefined) return stringifyOrdered(plain);
  return isJson ? stringifyOrdered(stripGeneratedState(value)) : formatOutline(value);
}

function containsSecret(outline: Value): boolean {
  return listMarkers(outline).some(({ tag }) => tag === '!sealed' || tag === '!generate');
}

function plainOverOutlineError({ name }: Pillar): ColonnadeError {
  return new ColonnadeError(
    'conflict',
    `${name} has secret fields, but the new value has none: use --field, mark them with !secret in YAML, or use "colonnade pillar edit"`,
  );
}
