import { writeFile } from 'node:fs/promises';
import { ColonnadeError, hasEncMarker } from '@colonnade/contracts';
import { describeValue, nameType, orderedText, typeOfValue } from '@colonnade/value';
import { apiCommand, conditionOn, IF_MATCH_OPTION } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { refuseFile } from '../errors.ts';
import { pillarFields, show } from '../terminal/answers.ts';
import { escapeLine, escapeText } from '../terminal/escape.ts';
import {
  PLAIN_VALUE_OPTION,
  pointOutName,
  readValue,
  SECRET_DETAILS,
  VALUE_DETAILS,
  VALUE_OPTIONS,
} from '../terminal/input.ts';
import { confirmLoss, LOSS_OPTION } from '../terminal/losses.ts';
import { inOldType, refuseJsonAsText, typeWarning } from './secret-type.ts';
import { PILLAR, PILLAR_ARGUMENT, requireTarget, resolvePid, TARGET_OPTIONS } from './target.ts';

/** What reads or writes the value of a pillar. */
export const PILLAR_VALUES = [
  apiCommand('pillar create', {
    summary: 'create a pillar, plain or secret',
    details: VALUE_DETAILS,
    args: { name: { help: 'its key in the minions’ pillar' } },
    options: {
      ...TARGET_OPTIONS,
      secret: { help: 'encrypt the value before it is stored' },
      ...PLAIN_VALUE_OPTION,
      ...VALUE_OPTIONS,
    },
    examples: [
      [`pillar create motd --root --value 'good morning'`, 'a text for every minion'],
      ['pillar create vhosts --collection shop --value-file vhosts.yaml', 'a value from a file'],
      ['pillar create db_password --collection shop --secret', 'a secret, asked for and not shown'],
      [
        'pass show db | colonnade pillar create db_password --collection shop --secret',
        'a secret from a program',
      ],
    ],
    calls: 'POST /pillars',
    async body({ args: { name }, options }, out) {
      const target = requireTarget(options);
      const { secret: isSecret } = options;
      pointOutName(out, name);
      const value = await readValue(out, options, { isSecret, mayBeEmpty: !isSecret });
      return { ...target, name, value, is_secret: isSecret };
    },
    async shows(session, pillar, _given, { value = null, is_secret }) {
      await show(session, pillar, pillarFields);
      if (is_secret && !hasEncMarker(value)) session.out.note(`the secret is saved: ${describeValue(value)}`);
    },
  }),
  apiCommand('pillar get', {
    ...PILLAR,
    summary: 'show one pillar',
    details: 'A secret’s value is masked: see "pillar reveal".',
    options: { ...TARGET_OPTIONS, 'value-only': { help: 'print the value alone, as JSON' } },
    examples: [
      ['pillar get motd --root', 'by name and target'],
      ['pillar get 0198f2d4-1c57-7b1e-9d6c-0a7c1f0f8a11', 'by pid'],
      ['pillar get motd --root --value-only', 'its value, for a program'],
    ],
    calls: 'GET /pillars/:pid',
    async shows(session, pillar, { options }) {
      if (!options['value-only']) return await show(session, pillar, pillarFields);
      const text = orderedText(pillar.value);
      await session.out.line(session.out.isTerminal ? escapeLine(text) : text);
    },
  }),
  defineCommand({
    path: 'pillar replace',
    summary: 'replace the value of a secret in one step',
    details: `The secret keeps its pid and target. It keeps its type if the input is JSON of that type. ${SECRET_DETAILS}`,
    args: PILLAR_ARGUMENT,
    options: { ...TARGET_OPTIONS, ...VALUE_OPTIONS, ...IF_MATCH_OPTION, ...LOSS_OPTION },
    examples: [
      ['pillar replace db_password --collection shop', 'asked for and not shown'],
      ['pillar replace tls_key --collection shop --value-file tls.key', 'a text from a file'],
      ['pillar replace db --collection shop --value-file db.yaml', 'a mapping from a file'],
    ],
    async run(session, given) {
      const api = session.api();
      const params = { pid: await resolvePid(api, given) };
      const pillar = await api.call('GET /pillars/:pid', { params });
      if (!pillar.is_secret) throw new ColonnadeError('conflict', 'this pillar is not a secret');
      const etag = given.options['if-match'] ?? pillar.etag;
      // Asked for only when there is something to replace.
      const typed = await readValue(session.out, given.options, { isSecret: true });
      const isSealed = hasEncMarker(typed);
      // An earlier pillar-api has no such route.
      const found = isSealed ? undefined : await api.tryCall('GET /pillars/:pid/type', { params });
      const old = found?.type ?? undefined;
      const value = inOldType(session.out, typed, old, given.options);
      refuseJsonAsText(value, old, given.options);
      const text = isSealed ? undefined : typeWarning(value, old, given.options);
      if (text !== undefined) await confirmLoss(session.out, { text, isLoss: true }, given.options.yes);
      const answer = await api.call('POST /pillars/:pid/replace', {
        params,
        body: { value },
        headers: conditionOn(etag),
      });
      await show(session, answer, pillarFields);
      const was = old === undefined || old === typeOfValue(value) ? '' : `; it was ${nameType(old)}`;
      if (!isSealed) session.out.note(`the secret is saved: ${describeValue(value)}${was}`);
    },
  }),
  apiCommand('pillar reveal', {
    ...PILLAR,
    summary: 'show the value of a secret',
    details:
      'The audit log records every reveal. Text is printed as it is, and a pipe gets no added newline. Other values are printed as JSON.',
    options: {
      ...TARGET_OPTIONS,
      'output-file': { value: 'FILE', help: 'write it to a new file of mode 0600 instead' },
    },
    examples: [
      ['pillar reveal db_password --collection shop', 'on the terminal'],
      ['pillar reveal tls_key --collection shop --output-file tls.key', 'into a private file'],
    ],
    calls: 'POST /pillars/:pid/reveal',
    async shows({ out, json }, answer, { options: { 'output-file': file } }) {
      if (json && file === undefined) return await out.json(answer);
      const secret = json ? answer : answer.value;
      const text = typeof secret === 'string' ? secret : orderedText(secret);
      if (file === undefined) return await out.write(out.isTerminal ? `${escapeText(text)}\n` : text);
      await writeFile(file, text, { mode: 0o600, flag: 'wx' }).catch(refuseFile(file, 'cannot be created'));
    },
  }),
  apiCommand('pillar set', {
    ...PILLAR,
    summary: 'give a plain pillar another value',
    details: `${VALUE_DETAILS} A secret is changed with "pillar replace".`,
    options: { ...TARGET_OPTIONS, ...PLAIN_VALUE_OPTION, ...VALUE_OPTIONS },
    examples: [
      [`pillar set motd --root --value '{"text":"hello","level":1}'`, 'a value on the command line'],
      ['pillar set vhosts --collection shop --value-file vhosts.yaml', 'a value from a file'],
    ],
    calls: 'PUT /pillars/:pid',
    body: async ({ options }, out) => ({ value: await readValue(out, options) }),
    fields: pillarFields,
  }),
];
