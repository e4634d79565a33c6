import type { CommandStartedEvent, Document } from 'mongodb';

export type RecordedQuery = {
  database: string;
  label: string;
  /** A `find` that has the same plan as the query. */
  find: Document;
};

/** Records each distinct kind of query that a store sends. */
export function recordQueries() {
  const queriesByLabel = new Map<string, RecordedQuery>();
  const actions = new Set<string>();
  return {
    record(event: CommandStartedEvent): void {
      for (const action of listRequiredActions(event.commandName, event.command)) {
        actions.add(`${event.command[event.commandName]} ${action}`);
      }
      for (const find of toFindCommands(event.commandName, event.command)) {
        const label = `${event.commandName} ${formatQueryShape(find)}`;
        if (!queriesByLabel.has(label))
          queriesByLabel.set(label, { database: event.databaseName, label, find });
      }
    },
    list: (): readonly RecordedQuery[] => [...queriesByLabel.values()],
    /** The privileges that were used, as `collection action`. */
    actions: (): readonly string[] => [...actions].sort(),
  };
}

/** Returns the actions that this command requires on its collection. */
function listRequiredActions(name: string, command: Document): string[] {
  const upserts = [command, ...(command.updates ?? [])].some(({ upsert }) => upsert === true);
  const upsertActions = upserts ? ['insert'] : [];
  if (['find', 'aggregate', 'count', 'distinct'].includes(name)) return ['find'];
  if (name === 'findAndModify')
    return ['find', command.remove === true ? 'remove' : 'update', ...upsertActions];
  if (name === 'update') return ['find', 'update', ...upsertActions];
  if (name === 'delete') return ['find', 'remove'];
  return name === 'insert' ? ['insert'] : [];
}

/** Converts the query part of a command to a `find` with the same hint. */
function toFindCommands(name: string, command: Document): Document[] {
  const { hint, sort } = command;
  const options = { ...(hint === undefined ? {} : { hint }), ...(sort === undefined ? {} : { sort }) };
  if (name === 'find') return [{ find: command.find, filter: command.filter, ...options }];
  if (name === 'findAndModify') return [{ find: command.findAndModify, filter: command.query, ...options }];
  if (name === 'aggregate') return [{ find: command.aggregate, filter: getMatchFilter(command), ...options }];
  if (name === 'count' || name === 'distinct')
    return [{ find: command[name], filter: command.query ?? {}, ...options }];
  if (name !== 'update' && name !== 'delete') return [];
  return [...(command.updates ?? []), ...(command.deletes ?? [])].map((statement: Document) => ({
    find: command[name],
    filter: statement.q,
    ...(statement.hint === undefined ? {} : { hint: statement.hint }),
  }));
}

/**
 * Returns the filter of the first stage, since later stages only process its results.
 * @throws Error if the pipeline starts with another kind of stage
 */
function getMatchFilter({ pipeline }: Document): Document {
  const [first] = pipeline as Document[];
  if (first?.$match === undefined) throw new Error('a pipeline must begin with $match');
  return first.$match;
}

function formatQueryShape(find: Document): string {
  const maskValues = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.slice(0, 1).map(maskValues);
    if (value === null || typeof value !== 'object' || '_bsontype' in value) return '?';
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, maskValues(child)]));
  };
  return JSON.stringify({ ...find, filter: mapOr(find.filter, maskValues) });
}

/** Each branch of an `$or` has its own shape. */
function mapOr(filter: Document, maskValues: (value: unknown) => unknown): unknown {
  const { $or: branches, ...rest } = filter;
  return { ...(maskValues(rest) as object), ...(branches ? { $or: branches.map(maskValues) } : {}) };
}

/** Returns the names of the plan's stages that read data. */
export function listLeafStages(plan: Document): string[] {
  const inner = [plan.inputStage, plan.queryPlan, plan.shards, ...(plan.inputStages ?? [])]
    .filter(Boolean)
    .flat();
  return inner.length === 0 ? [String(plan.stage)] : inner.flatMap(listLeafStages);
}
