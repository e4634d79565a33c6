// One estate's life: the model, and what the services have answered so far.
import { EMPTY_ESTATE, type Estate, type Pillar } from './estate.ts';
import type { Lookup } from './lookups.ts';
import type { User } from './users.ts';
import type { World } from './world.ts';

/** `preview` proposes the change, closes the proposal, and then writes directly. */
export type Way = 'direct' | 'force' | 'emergency' | 'propose' | 'preview';

/** A step is plain data, and names records as the model does, so that it can be repeated without the others. */
export type Step = { n: number; kind: string; args: object; user: User; way: Way };

export type StoredPillar = { pid: string; tick: number; pillarenv: string };
export type Version = StoredPillar & { n: number; pillar: Pillar };

export type Proposal = {
  id: string;
  step: Step;
  before: Estate;
  after: Estate;
  /** Each approver, and the estate that they looked at. */
  approvals: Map<User, Estate>;
};

export type FileRecord = { kind: string; [field: string]: unknown };
/** A repository's last commit. `edit` is what it did to a pillar, in step `n`. */
export type Commit = {
  head: FileRecord;
  records: FileRecord[];
  edit?: { n: number; address: string; before: Pillar | undefined; after: Pillar | undefined } | undefined;
};

/** The lookups that a minion has made. Until the record is complete, it may have made any other too. */
export type Use = { lookups: readonly Lookup[]; isComplete: boolean };

export type ServiceKey = { service: string; creator: User; key: string };

export type Run = ReturnType<typeof createRun>;

export function createRun(world: World) {
  return {
    world,
    estate: EMPTY_ESTATE,
    clock: { incarnation: '', tick: 0 },
    /** By address. */
    stored: new Map<string, StoredPillar>(),
    versions: [] as Version[],
    /** The estate after each step that changed it. */
    snapshots: new Map<number, { tick: number; estate: Estate; stored: Map<string, StoredPillar> }>(),
    /** The open proposals, by the step that made them. */
    proposals: new Map<number, Proposal>(),
    commits: new Map<string, Commit>(),
    /** The server's ID for each task's label. */
    taskIds: new Map<string, string>(),
    serviceKeys: [] as ServiceKey[],
    /** The generated values that have been seen, by label. */
    generated: new Map<string, string>(),
    /** By minion. One that has none is too new to have used anything. */
    uses: new Map<string, Use>(),
    /** The minions that existed when the records were last doubted. */
    doubted: [] as string[],
    /** The pids of the pillars that have answered a lookup. */
    answered: new Set<string>(),
    /** The secrets that each minion or user has been given, by `minion KEY` or `user NAME`. */
    obtained: new Map<string, Set<string>>(),
  };
}

export function recordObtained(run: Run, holder: string, secrets: readonly string[]): void {
  run.obtained.set(holder, new Set([...(run.obtained.get(holder) ?? []), ...secrets]));
}

/** Thrown if a step names a record that doesn't exist, as can happen once other steps have been removed. */
export class Inapplicable extends Error {}

export function need<T>(value: T | undefined | false): T {
  if (value === undefined || value === false) throw new Inapplicable();
  return value;
}
