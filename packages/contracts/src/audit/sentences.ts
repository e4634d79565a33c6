// Describes audit records in plain English, for the CLI, the console and searches. This file also runs in the browser.
import { formatName } from '@colonnade/value/json';
import type { ErrorReason } from '../error-reasons.ts';
import { parseEnv } from '../pillars/pillarenv.ts';
import { formatShortList } from '../text/short-list.ts';
import type { AuditEntry } from './search.ts';

type AuditAction = Pick<AuditEntry, 'kind' | 'verb' | 'resource' | 'name' | 'uri' | 'status'> &
  Partial<Pick<AuditEntry, 'namespace' | 'cluster' | 'reason' | 'notes' | 'outcome' | 'facts' | 'secrets'>>;

/** The parts of a sentence that follows the user's name. `where` and `rest` bring their own leading separator. */
export type AuditSentence = { action: string; object: string; where: string; rest: string };

/** Everyday words for the API's verbs. */
const VERBS = new Map([
  ['update', 'change'],
  ['patch', 'change'],
  ['get', 'read'],
  ['deletecollection', 'delete'],
  ['restore', 'put back'],
]);
/** Past tenses that are not formed by simply adding "ed". */
const IRREGULAR_PAST_TENSES = new Map(
  Object.entries({
    read: 'read',
    put: 'put',
    make: 'made',
    withdraw: 'withdrew',
    run: 'ran',
    send: 'sent',
    begin: 'began',
    enrol: 'enrolled',
    plan: 'planned',
    rewrap: 'rewrapped',
  }),
);
/** Path segments that name an action on the object. */
const ACTION_SEGMENTS = new Set([
  'acknowledge',
  'apply',
  'approve',
  'close',
  'destroy',
  'erase',
  'export',
  'finish',
  'import',
  'move',
  'plan',
  'pull',
  'purge',
  'rename',
  'replace',
  'restore',
  'reveal',
  'rewrap',
  'rotate',
  'run',
  'seal',
  'search',
  'unseal',
]);
/** Readable names for resources and subresources whose API names are not everyday words. */
export const AUDIT_NOUNS = new Map(
  Object.entries({
    audit: 'the audit log',
    auditevents: 'audit records',
    'dead-letters': 'dead letters',
    diff: 'differences',
    enrolments: 'enrollments',
    explain: 'pillars',
    ingresstlses: 'IngressTLS',
    review: 'the review setting',
    rule: 'membership rule',
    'shared-files': 'shared files',
    tasktemplates: 'task templates',
    'with-defaults': 'defaults',
  }),
);
/**
 * Phrases for requests that the rules above would describe badly, keyed by verb and resource. `*` is replaced by the
 * record's name.
 */
export const AUDIT_PHRASES = new Map(
  Object.entries({
    'create inventories': 'send an inventory',
    'create generations': 'begin a generation',
    'create history/retention': 'remove old versions',
    'deletecollection versions': 'remove old versions',
    'create sign-in': 'sign in',
    'create sign-in/device': 'begin a sign-in',
    'delete sign-in': 'sign out',
    'sign-in sign-ins': 'sign in',
    'list sign-in': 'read the sign-in settings',
    'create events': 'publish event *',
    'create events/ack': 'acknowledge events',
    'create events/delay': 'delay events',
    'create events/next': 'fetch events',
    'create events/reject': 'reject events',
    'create events/retry-hooks': 'retry the hooks of event *',
    'delete health/services': 'retire the service *',
    'create hooks/run': 'run the hooks of *',
    'get hooks/runs': 'list the hook runs',
    'get generations/current': 'read the current generation',
    'create identity/enrol': 'enrol',
    'create identity/renew': 'renew an identity',
    'create identity/token': 'fetch an identity token',
    'get identity/minions/pillars': 'read the pillars of minion *',
    'create keys/destroy': 'destroy a version of key *',
    'create keys/min-version': 'change the oldest usable version of key *',
    'create keys/undestroy': 'cancel the destruction of key *',
    'create masters/enrolments': 'create an enrollment for master *',
    'create masters/tokens': 'create a token for master *',
    'delete masters/tokens': 'delete a token of master *',
    'get minions/secret': 'look up a secret for minion *',
    'list pillars/deleted': 'list deleted pillars',
    'list pillars/for-target': 'list pillars',
    'update pillars/outline': 'change *',
    'create pillars/apply': 'apply the files',
    'create pillars/pull': 'pull the files',
    'get pillars/pull': 'pull the files',
    'get pillars/plan': 'plan the files',
    'create pillars/purge-history': 'purge the history of *',
    'generate pillars': 'generate a value for *',
    'generate pillars/generated': 'generate values',
    'create proposals/acknowledge': 'acknowledge emergency *',
    'create revocations': 'revoke access',
    'create services/dead-letters': 'replay dead letters of service *',
    'delete services/dead-letters': 'discard dead letters of service *',
    'create services/enrolments': 'create an enrollment for service *',
    'delete services/enrolments': 'delete an enrollment of service *',
    'create services/trusts': 'add a trust to service *',
    'create services/webhook-secret': 'show the webhook secret of service *',
    'reveal services/webhook-secret': 'reveal the webhook secret of service *',
    'update services/webhook-secret': 'rotate the webhook secret of service *',
    'create shared-files': 'start sharing a file',
    'create shared-files/open': 'open a shared file',
    'update shared-files/pieces': 'send a piece of shared file *',
    'create tasks/state': 'change the state of task *',
    'create tasks/token': 'create a token for task *',
    'create tokens/bootstrap': 'create the bootstrap token *',
    'delete tokens/bootstrap': 'delete the bootstrap token *',
  }),
);

/** Phrases for results that say more than the request does. */
const RESULT_PHRASES = new Map([
  ['rejected', 'reject proposal *'],
  ['withdrawn', 'withdraw proposal *'],
  ['erased', 'erase the values of proposal *'],
]);
/** Records that report on the log itself, by verb. Their error status doesn't mean that the action failed. */
const LOG_REPORT_PHRASES = new Map([
  ['gap', 'recorded a gap in the audit log'],
  ['suppress', 'counted refused requests without recording each one'],
]);
const CAUSE_PHRASES: ReadonlyMap<string, string> = new Map<ErrorReason, string>([
  ['already_done', 'the first try had worked'],
  ['breaks_certificates', 'it would break a certificate'],
  ['breaks_lookups', 'minions would lose a secret that they use'],
  ['breaks_references', 'it would break a reference'],
  ['breaks_schema', 'it would break a schema'],
  ['in_use', 'it is still in use'],
  ['needs_right', 'a permission is missing'],
  ['outdated', 'the proposal is outdated'],
]);
/** A pillar's record names its collection, but gives only the type of any other target. */
const TARGET_LABELS = new Map([
  ['root', 'base'],
  ['collection', 'a collection'],
  ['minion', 'a minion'],
  ['task', 'a task'],
  ['task_tpl', 'a task template'],
]);
const WRITE_VERBS = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);
const MAX_SECRETS_SHOWN = 3;

/** Describes a record in one line, with the ID of its proposal. */
export function formatAuditAction(record: AuditAction): string {
  const { action, object, where, rest } = describeAuditAction(record);
  const { result, proposal = '' } = record.outcome ?? {};
  const emergency = result === 'emergency' ? ' in an emergency' : '';
  const id = proposal === '' || proposal === object ? '' : ` (proposal ${proposal})`;
  // The calling service may record the same action, so this line must not read as a second one.
  const source = record.uri.startsWith('nats:colonnade.kms.') ? ' (in crypto-kms)' : '';
  const cluster = record.cluster === undefined ? '' : ` (in the cluster ${formatName(record.cluster)})`;
  return `${action}${object && ` ${formatName(object)}`}${where}${rest}${emergency}${id}${source}${cluster}`;
}

export const CONSOLE_COOKIE_PATH = '/console/cookie';

/** Describes a record, except for its proposal and a successful emergency, which the console shows as links. */
export function describeAuditAction(rawRecord: AuditAction): AuditSentence {
  const record = withoutProposalId(rawRecord);
  const { name, uri, resource, notes, facts } = record;
  const report = LOG_REPORT_PHRASES.get(record.verb);
  if (report !== undefined) return { action: report, object: '', where: '', rest: name && ` (${name})` };
  if (uri === CONSOLE_COOKIE_PATH && record.verb !== 'get' && record.status === 204) {
    const action = record.verb === 'delete' ? "cleared the console's cookie" : 'signed in to the console';
    return { action, object: '', where: '', rest: '' };
  }
  const phrase = buildActionPhrase(record);
  const [verb = '', ...words] = phrase.split(' ').filter((word) => word !== '*');
  const action = [conjugateVerb(verb, record), ...words].join(' ');
  const summary = resource === 'review' ? '' : (formatLookedUpNames(record) ?? notes?.summary ?? '');
  // After a bare verb, the summary is the object: "put back 1 pillar of collection web".
  const detail = summary && (phrase === getActionVerb(record) ? ` ${summary}` : ` (${summary})`);
  const rest = `${detail}${describeObstacle(record)}`;
  if (facts?.move !== undefined) return { action, ...describeMove(facts.move.from, facts.move.to), rest };
  const object = phrase.endsWith('*') ? (resource === '' ? uri : name) : '';
  const location = describeLocation(record);
  return { action, object, where: location && ` in ${location}`, rest };
}

/** Lists the ways to say what a record did: as it is printed, and in the base form and past tense, whatever its outcome. */
export function listActionWordings(record: AuditAction): string[] {
  const [verb = '', ...words] = buildActionPhrase(record).split(' ');
  const plainWordings = [verb, toPastTense(verb)].map((form) => [form, ...words].join(' '));
  return [describeAuditAction(record).action, ...plainWordings];
}

function formatLookedUpNames({ secrets }: AuditAction): string | undefined {
  const names = secrets?.map(
    ({ name, env = 'base' }) => formatName(name) + (env === 'base' ? '' : ` in ${formatName(env)}`),
  );
  return names && formatShortList(names, MAX_SECRETS_SHOWN);
}

type PillarLocation = { name: string; pillarenv: string };

/** Names both ends of a move or a rename: "motd", " from db to web". */
export function describeMove(
  from: PillarLocation,
  to: PillarLocation,
): Pick<AuditSentence, 'object' | 'where'> {
  const name = formatName(to.name);
  const scope = formatScopeName(to.pillarenv);
  if (from.pillarenv === to.pillarenv) return { object: from.name, where: ` to ${name} in ${scope}` };
  const renameSuffix = from.name === to.name ? '' : ` as ${name}`;
  return { object: from.name, where: ` from ${formatScopeName(from.pillarenv)} to ${scope}${renameSuffix}` };
}

/** Shortens a pillarenv to the ID of its collection or minion. */
export function formatScopeName(pillarenv: string): string {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return env.collectionId;
  return env.kind === 'minion' ? env.minionId : pillarenv;
}

/** The record of a proposed creation has the proposal's ID where the new object's would be. */
export function withoutProposalId<T extends AuditAction & { uid?: string }>(record: T): T {
  const { name, uid = '', outcome } = record;
  if (outcome?.result !== 'proposed') return record;
  const clearIfProposalId = (id: string) => (id === outcome.proposal ? '' : id);
  return { ...record, name: clearIfProposalId(name), uid: clearIfProposalId(uid) };
}

function describeLocation({ resource, namespace = '', uri, notes, facts }: AuditAction): string {
  if (resource.split('/')[0] !== 'pillars') return namespace;
  if (facts?.environment !== undefined) return `environment ${facts.environment}`;
  // The records of crypto-kms don't name the environment.
  if (namespace === 'root' && uri.startsWith('nats:')) return 'base or another environment';
  return notes?.minion || (TARGET_LABELS.get(namespace) ?? formatScopeName(namespace));
}

/** Says why the action didn't happen. */
function describeObstacle({ status, reason = '', outcome, facts }: AuditAction): string {
  if (outcome?.result === 'held') return ', which needs approval';
  if (status < 400) return '';
  const emergency = facts?.is_emergency ? ' in an emergency' : '';
  const cause = CAUSE_PHRASES.get(facts?.cause ?? '') ?? (status === 403 ? '' : reason.replaceAll('_', ' '));
  return `${emergency}${cause && `: ${cause}`}`;
}

/** Says whether the action happened. */
function conjugateVerb(verb: string, record: AuditAction): string {
  const { kind, resource, status, uri, outcome } = record;
  if (kind === 'refused') return `was not allowed to ${verb}`;
  if (outcome?.result === 'held') return `tried to ${verb}`;
  if (kind === 'failed' || status >= 400) return `failed to ${verb}`;
  if (status === 0) return `asked to ${verb}`;
  // A write over HTTP counts as a read only if it was a dry run, or a step on the way to a sign-in.
  if (kind === 'read' && WRITE_VERBS.has(record.verb) && uri.startsWith('/') && !uri.startsWith('/sign-in'))
    return `previewed a request to ${verb}`;
  if (outcome?.result === 'proposed') return `proposed to ${verb}`;
  if (outcome?.result !== 'applied') return toPastTense(verb);
  return resource.startsWith('proposals')
    ? `applied ${outcome.author}'s`
    : `applied ${outcome.author}'s proposal to ${verb}`;
}

/** Returns the action in its base form, as it would follow "failed to". */
function buildActionPhrase(record: AuditAction): string {
  const { verb, name, kind, notes, outcome, facts } = record;
  const { from, to } = facts?.move ?? {};
  if (from && to) return from.pillarenv === to.pillarenv ? 'rename *' : 'move *';
  if (facts?.is_restore) return 'put back *';
  const resultPhrase = RESULT_PHRASES.get(outcome?.result ?? '');
  if (resultPhrase !== undefined) return resultPhrase;
  if (record.resource === 'review' && notes?.summary)
    return notes.summary === 'enabled' ? 'enable reviews' : 'disable reviews';
  if (record.resource === 'sign-in' && record.status === 202) return 'check a pending sign-in';
  const secretCount = record.secrets?.length ?? 0;
  if (secretCount > 1) return `look up ${secretCount} secrets for minion *`;
  const [resource = '', subresource] = record.resource.split('/');
  // An import's record includes the minion's name. For a direct request, the name is at most the last path segment.
  if (resource === 'inventories' && verb !== 'list' && !record.uri.startsWith('/inventories'))
    return `${getActionVerb(record)} the inventory of *`;
  // crypto-kms records its part of `create keys/undestroy` with the verb `key.undestroy`.
  const phrase = AUDIT_PHRASES.get(`${verb === `key.${subresource}` ? 'create' : verb} ${record.resource}`);
  if (phrase !== undefined) return phrase;
  const action = getActionVerb(record);
  if (resource === '') return `${action} *`;
  const subresourcePrefix =
    subresource === undefined || ACTION_SEGMENTS.has(subresource) || subresource === verb
      ? ''
      : `the ${toReadableNoun(subresource)} of `;
  const noun = toReadableNoun(resource);
  if (name !== '') {
    const nounPrefix = resource === 'pillars' ? '' : `${toSingular(noun)} `;
    return `${action} ${subresourcePrefix}${nounPrefix}*`;
  }
  if (kind === 'change' && notes?.summary && subresource !== undefined) return action;
  const object = action === 'create' ? withArticle(toSingular(noun)) : noun;
  return `${action} ${subresourcePrefix}${object}`;
}

function getActionVerb({ verb, resource, status }: AuditAction): string {
  const [, subresource = ''] = resource.split('/');
  // crypto-kms puts the kind of object before its verbs: `key.rotate`.
  const requestVerb = status === 201 ? 'create' : (verb.split('.').at(-1) ?? verb);
  const isAction = ACTION_SEGMENTS.has(subresource) && !(subresource === 'rewrap' && verb === 'get');
  const word = isAction ? subresource : requestVerb;
  return VERBS.get(word) ?? word;
}

function toPastTense(verb: string): string {
  return IRREGULAR_PAST_TENSES.get(verb) ?? `${verb.replace(/e$/u, '').replace(/(?<![aeiou])y$/u, 'i')}ed`;
}

function toReadableNoun(word: string): string {
  return AUDIT_NOUNS.get(word) ?? word;
}

function toSingular(noun: string): string {
  return noun.replace(/ies$/u, 'y').replace(/(?<=ss)es$|(?<!s)s$/u, '');
}

function withArticle(noun: string): string {
  return `${/^[aeiou]/u.test(noun) ? 'an' : 'a'} ${noun}`;
}
