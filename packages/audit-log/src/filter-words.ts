// The CLI and the console describe records in everyday words, so a filter accepts those as well as the stored ones.
import { SECRET_EDIT_ANNOTATION } from '@colonnade/contracts';
import { AUDIT_NOUNS, listActionWordings } from '@colonnade/contracts/audit-sentences';
import type { ParsedEvent } from './parse-message.ts';
import { getEventNotes, getEventOutcome, summarizeEvent } from './summarize.ts';

/** Programs search for these stored verbs, so they match no record that is merely described with them. */
const EXACT_VERBS = /^(?:create|update|patch|delete|deletecollection|get|list|watch|gap)$/u;

/** The requests behind the CLI's verbs, where a record has other words. Each pattern matches `verb resource`. */
const COMMAND_REQUESTS = new Map(
  Object.entries({
    add: /^update minions$/u,
    defaults: /^update \S+\/defaults$/u,
    edit: /^(?:update|patch) /u,
    enrol: /^create \w+\/enrolments$/u,
    enroll: /^create \w+\/enrolments$/u,
    login: /^create sign-in$/u,
    logout: /^delete sign-in$/u,
    preview: /^get collections\/rule$/u,
    reload: /^create \S*import$/u,
    remove: /^update minions$/u,
    rename: /^create minions\/move$/u,
    replace: /^update pillars\/outline$/u,
    'rotate-secret': /^update services\/webhook-secret$/u,
    run: /^create (?:generations|history\/retention)$/u,
    seal: /^update pillars\/outline$/u,
    set: /^(?:update |patch |create pillars$)/u,
    trust: /^(?:update (?:protections|repositories)|create services\/trusts)$/u,
    undo: /^(?:create pillars\/(?:restore|rename|move)|delete pillars)$/u,
    unenrol: /^delete services\/enrolments$/u,
    unseal: /^update pillars\/outline$/u,
    untrust: /^update repositories$/u,
  }),
);
const SECRET_EDITS: ReadonlySet<string> = new Set(['replace', 'seal', 'unseal']);

/** Lists the stored verbs that a word may stand for, such as `update` for `Updated`. */
export function expandVerb(text: string): string[] {
  const word = text.toLowerCase();
  const stems = word.endsWith('ed') ? [word.slice(0, -1), word.slice(0, -2), word.replace(/ied$/u, 'y')] : [];
  return [...new Set([text, word, ...stems])];
}

/** Whether only a record's own verb can match. Each reveal has a record with that verb, besides its request's. */
export function isExactVerb(text: string): boolean {
  return EXACT_VERBS.test(text) || expandVerb(text).includes('reveal');
}

/** Whether the record's description begins with these words, such as `sent` or `put back`. */
export function isDescribedAs(event: ParsedEvent, text: string): boolean {
  const record = { ...summarizeEvent(event), notes: getEventNotes(event), ...getEventOutcome(event) };
  const start = `${text.toLowerCase()} `;
  return listActionWordings(record).some((wording) => `${wording.toLowerCase()} `.startsWith(start));
}

/** Whether a command with this verb may have sent the request. If the record can't tell, it matches. */
export function isSentByCommand(event: ParsedEvent, text: string): boolean {
  const word = expandVerb(text).find((candidate) => COMMAND_REQUESTS.has(candidate));
  if (word === undefined) return false;
  const { verb, resource } = summarizeEvent(event);
  if (!COMMAND_REQUESTS.get(word)?.test(`${verb} ${resource}`)) return false;
  const edits = (event.annotations as Record<string, unknown> | undefined)?.[SECRET_EDIT_ANNOTATION];
  return !SECRET_EDITS.has(word) || typeof edits !== 'string' || edits.split(' ').includes(word);
}

/** Lists the stored resources and subresources that a noun may stand for, such as `enrolments` for `Enrollment`. */
export function expandResource(text: string): string[] {
  const [noun = '', ...subresource] = toStoredSpelling(text).replace('enrollment', 'enrolment').split('/');
  const plural = toPlural(noun);
  const renamed = [...AUDIT_NOUNS].flatMap(([stored, printed]) =>
    printed !== 'pillars' && toPlural(toStoredSpelling(printed)) === plural ? stored : [],
  );
  const names = [noun, plural, plural.replace(/ies$/u, 'y'), ...renamed];
  return [...new Set([text, ...names.map((name) => [name, ...subresource].join('/'))])];
}

function toStoredSpelling(noun: string): string {
  return noun.toLowerCase().replace(/^the /u, '').replaceAll(' ', '-');
}

function toPlural(noun: string): string {
  return /(?<!s)s$/u.test(noun) ? noun : `${noun.replace(/(?<![aeiou])y$/u, 'ie').replace(/s$/u, 'se')}s`;
}
