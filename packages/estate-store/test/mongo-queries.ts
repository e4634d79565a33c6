import type { CommandStartedEvent, Document } from 'mongodb';

export type RecordedQuery = {
  database: string;
  label: string;
  /** A `find` that has the same plan as the query. */
  find: Document;
};

/** Records each distinct kind of query that a store sends. */
export function recordQueries() {
  const seen = new Map<string, RecordedQuery>();
  const actions = new Set<string>();
  return {
    record(event: CommandStartedEvent): void {
      for (const action of actionsOf(event.commandName, event.command)) {
        actions.add(`${event.command[event.commandName]} ${action}`);
      }
      for (const find of findsOf(event.commandName, event.command)) {
        const label = `${event.commandName} ${shapeOf(find)}`;
        if (!seen.has(label)) seen.set(label, { database: event.databaseName, label, find });
      }
    },
    all: (): readonly RecordedQuery[] => [...seen.values()],
    /** The privileges that were used, as `collection action`. */
    actions: (): readonly string[] => [...actions].sort(),
  };
}

/** Returns the actions that this command requires on its collection. */
function actionsOf(name: string, command: Document): string[] {
  const upserts = [command, ...(command.updates ?? [])].some(({ upsert }) => upsert === true);
  const more = upserts ? ['insert'] : [];
  if (['find', 'aggregate', 'count', 'distinct'].includes(name)) return ['find'];
  if (name === 'findAndModify') return ['find', command.remove === true ? 'remove' : 'update', ...more];
  if (name === 'update') return ['find', 'update', ...more];
  if (name === 'delete') return ['find', 'remove'];
  return name === 'insert' ? ['insert'] : [];
}

/** Converts the query part of a command to a `find` with the same hint. */
function findsOf(name: string, command: Document): Document[] {
  const { hint, sort } = command;
  const more = { ...(hint === undefined ? {} : { hint }), ...(sort === undefined ? {} : { sort }) };
  if (name === 'find') return [{ find: command.find, filter: command.filter, ...more }];
  if (name === 'findAndModify') return [{ find: command.findAndModify, filter: command.query, ...more }];
  if (name === 'aggregate') return [{ find: command.aggregate, filter: matchOf(command), ...more }];
  if (name === 'count' || name === 'distinct')
    return [{ find: command[name], filter: command.query ?? {}, ...more }];
  if (name !== 'update' && name !== 'delete') return [];
  return [...(command.updates ?? []), ...(command.deletes ?? [])].map((one: Document) => ({
    find: command[name],
    filter: one.q,
    ...(one.hint === undefined ? {} : { hint: one.hint }),
  }));
}

/**
 * Returns the filter of the first stage, since later stages only process its results.
 * @throws Error if the pipeline starts with another kind of stage
 */
function matchOf({ pipeline }: Document): Document {
  const [first] = pipeline as Document[];
  if (first?.$match === undefined) throw new Error('a pipeline must begin with $match');
  return first.$match;
}

function shapeOf(find: Document): string {
  const blank = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.slice(0, 1).map(blank);
    if (value === null || typeof value !== 'object' || '_bsontype' in value) return '?';
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, blank(one)]));
  };
  return JSON.stringify({ ...find, filter: mapOr(find.filter, blank) });
}

/** Each branch of an `$or` has its own shape. */
function mapOr(filter: Document, blank: (value: unknown) => unknown): unknown {
  const { $or: branches, ...rest } = filter;
  return { ...(blank(rest) as object), ...(branches ? { $or: branches.map(blank) } : {}) };
}

/** Returns the names of the plan's stages that read data. */
export function leavesOf(plan: Document): string[] {
  const inner = [plan.inputStage, plan.queryPlan, plan.shards, ...(plan.inputStages ?? [])]
    .filter(Boolean)
    .flat();
  return inner.length === 0 ? [String(plan.stage)] : inner.flatMap(leavesOf);
}
