import { formatQuantity } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import type { Command, CommandInput } from '../command.ts';
import { formatRoles, type TokenRoles } from '../descriptions/access.ts';
import { formatValue } from './results.ts';
import { formatAge } from './times.ts';

type ConfirmationFormatter = (
  args: CommandInput['args'],
  response: ValueObject,
  options: CommandInput['options'],
) => string;

const CLOSING_VERBS: Readonly<Record<string, string>> = { withdrawn: 'Withdrew', rejected: 'Rejected' };

const describeMemberships: ConfirmationFormatter = (
  { id },
  { collections, rule_collections: ruleCollections },
) => {
  const allCollections = [collections ?? [], ruleCollections ?? []].flat();
  return `Minion ${id} is in ${allCollections.length === 0 ? 'no collection' : allCollections.join(', ')}`;
};

const describeDeadLetters =
  (verb: string): ConfirmationFormatter =>
  ({ service }, { count }, { retrying, type }) => {
    const noun = retrying ? 'failed event' : 'dead letter';
    return Number(count) === 0
      ? `Found no ${noun}s of ${service}${type === undefined ? '' : ` with the type ${type}`}`
      : `${verb} ${formatQuantity(Number(count), noun)} of ${service}`;
  };

/** The sentence with which each write answers on a terminal. Writes to pillars are described by pillar-api instead. */
const CONFIRMATIONS: Readonly<Record<string, ConfirmationFormatter>> = {
  'bus exchange': (_, { key_file, accounts_file }) =>
    `The exchange's key is in ${key_file}, and its accounts are in ${accounts_file}`,
  'ca create': ({ name }) => `Created CA ${name}`,
  'ca rotate': ({ name }, { state }) => `CA ${name} is now in the state ${state}`,
  'collection create': ({ id }, { parent_id }) =>
    `Created collection ${id}${parent_id ? ` under ${parent_id}` : ''}`,
  'collection delete': ({ id }) => `Deleted collection ${id}`,
  'collection rule delete': ({ id }) => `Deleted the rule of collection ${id}`,
  'collection rule set': ({ id }) => `Saved the rule of collection ${id}`,
  'collection set': ({ id }, { name, parent_id }) =>
    `Saved collection ${id}, named "${name}", ${parent_id ? `under ${parent_id}` : 'at the top level'}`,
  'events discard': describeDeadLetters('Discarded'),
  'events publish': ({ type }, { id }) => `Published ${type} as event ${id}`,
  'events replay': describeDeadLetters('Requeued'),
  'events retry-hooks': ({ number }) => `Queued the hooks for event ${number}`,
  'inventory delete': ({ id }) => `Deleted the inventory of ${id}`,
  'inventory send': ({ id }, { state }) => `Saved the inventory of ${id}, which is ${state}`,
  'key destroy': ({ name, version }) => `Destroyed version ${version} of key ${name}`,
  'key min-version': ({ name, version }) => `The minimum version of key ${name} is now ${version}`,
  'key rotate': (_, { kid, active_from }) =>
    `Created key version ${kid}, which ${Date.parse(String(active_from)) > Date.now() ? `takes effect ${formatAge(String(active_from))}` : 'is now active'}`,
  'key undestroy': ({ name, version }) => `Restored version ${version} of key ${name}`,
  'master create': ({ id }) => `Created master ${id}`,
  'master delete': ({ id }) => `Deleted master ${id}`,
  'master enrol': ({ id }, response) => `Created enrollment ${response.id} of master ${id}`,
  'master module': (_, { folder }) => `Wrote the Salt module to ${folder}`,
  'master set': ({ id }, { envs, on_unknown_minion }) =>
    `Saved master ${id} (environments: ${formatValue(envs)}; unknown minions: ${on_unknown_minion})`,
  'master token create': ({ id }, { jti }) => `Created token ${jti} of master ${id}`,
  'master token delete': ({ id, jti }) => `Deleted token ${jti} of master ${id}`,
  'minion add': describeMemberships,
  'minion delete': ({ id }) => `Deleted minion ${id}`,
  'minion move': ({ master, id, to }) => `Moved minion ${id} from ${master} to ${to}`,
  'minion remove': describeMemberships,
  'minion rename': ({ id, to }) => `Renamed minion ${id} to ${to}`,
  'minion set': describeMemberships,
  'pillar purge': ({ pillar }) => `Purged ${pillar} and its history`,
  'pillar purge-history': ({ pillar }) => `Purged the past values of ${pillar}`,
  'pillar rotate': (_, { name }) => `Rotated a value of ${name}`,
  'proposal acknowledge': ({ id }, { waiting }) =>
    `Acknowledged emergency ${id}${waiting === true ? '; it still needs another acknowledgment' : ''}`,
  'proposal apply': ({ id }) => `Applied proposal ${id}`,
  'proposal close': ({ id }, { ended }, { erase }) =>
    erase
      ? `Proposal ${id} is closed, and its values are erased`
      : `${CLOSING_VERBS[String((ended as { how?: string } | undefined)?.how)] ?? 'Closed'} proposal ${id}`,
  'protection delete': ({ name }) => `Deleted protection ${name}`,
  'protection set': ({ name }) => `Saved protection ${name}`,
  'protection trust': ({ name }) => `Saved protection ${name}`,
  'repository create': ({ name }) => `Created repository ${name}`,
  'repository delete': ({ name }) => `Deleted repository ${name}`,
  'repository set': ({ name }) => `Saved repository ${name}`,
  'repository trust': ({ name }) => `Saved the CI rules of repository ${name}`,
  'repository untrust': ({ name }) => `Saved the CI rules of repository ${name}`,
  'retention run': (_, { removed, finished }) =>
    `Removed ${formatQuantity(Number(removed), 'old version')}${finished ? '' : '; run this again to remove the rest'}`,
  'review enable': () => 'Reviews are enabled',
  'revocation create': (_, { id, sign_ins_ended: count }) =>
    `Created revocation ${id}${count === undefined ? '' : ` and ended ${formatQuantity(Number(count), 'sign-in')}`}`,
  'revocation delete': ({ id }) => `Deleted revocation ${id}`,
  'schema delete': ({ name }) => `Deleted schema ${name}`,
  'schema set': ({ name }) => `Saved schema ${name}`,
  'service create': ({ id }) => `Created service ${id}`,
  'service delete': ({ id }) => `Deleted service ${id}`,
  'service enrol': ({ id }, response) => `Created enrollment ${response.id} of service ${id}`,
  'service set': ({ id }) => `Saved service ${id}`,
  'service trust': ({ id }, { id: enrollmentId, key_prefix }) =>
    `Created enrollment ${enrollmentId} of service ${id}; a host's key is ${key_prefix} followed by its token`,
  'service unenrol': ({ id, enrolment }) => `Deleted enrollment ${enrolment} of service ${id}`,
  'subscription delete': ({ service }) => `Deleted the subscription of ${service}`,
  'subscription set': ({ service }, { events }) => `Service ${service} now receives ${formatValue(events)}`,
  'task create': ({ template }, { id }) => `Created task ${id} from template ${template}`,
  'task delete': ({ id }) => `Deleted task ${id}`,
  'task state': ({ id }, { state }) => `Task ${id} is now in the state ${state}`,
  'task token': ({ id }) => `Created a token for task ${id}`,
  'technique delete': (_, { path }) => `Deleted ${path}`,
  'technique init': (_, { repository, new_hooks: hooks }) =>
    `Set up ${repository} (new hooks: ${formatValue(hooks)})`,
  'technique write': (_, { action, path }) => `${action === 'create' ? 'Created' : 'Updated'} ${path}`,
  'template create': ({ id }) => `Created template ${id}`,
  'template delete': ({ id }) => `Deleted template ${id}`,
  'template set': ({ id }) => `Saved template ${id}`,
  'token create': (_, token) =>
    `Created token ${token.id} for ${token.sub} as ${formatRoles(token as TokenRoles)}`,
  'token delete': ({ id }) => `Deleted token ${id}`,
};

export function getSuccessMessageFormatter(
  { path }: Command,
  { args, options }: CommandInput,
): ((response: ValueObject) => string) | undefined {
  const format = CONFIRMATIONS[path.join(' ')];
  return format && ((response) => format(args, response, options));
}
