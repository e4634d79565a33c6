// Refuses a lookup secret at a name or a place where no lookup would find it.
import {
  ColonnadeError,
  LOOKUP_COLLECTION_SUFFIX,
  LOOKUP_PILLAR_PREFIX,
  parseEnv,
  parseLookupPillarName,
  shellQuote,
} from '@colonnade/contracts';
import type { MasterRecord, PillarDraft } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { describeLookupNameProblem } from '../../secrets/lookup-name.ts';
import type { ChangeCheck, ChangeFinding } from './check.ts';
import { undoesRelocation } from './lookup-storage.ts';

type EnvsByMaster = ReadonlyMap<string, MasterRecord['envs']>;

export const lookupNameCheck: ChangeCheck = {
  name: 'lookupNames',
  finds: 'a new lookup secret with a mistyped name, in a root environment, or for an unlisted environment',
  // An import can list a master's environments in the same file as their values.
  reads: 'minions',
  async run({ store }, { door, actor, records, bulk, proposal }) {
    // A minion takes its pillars along when it moves to another master.
    if (door === 'minion') return [];
    const placed = filterChangesByKind(records, 'pillar').filter(
      ({ before, after }) =>
        after?.name.startsWith(LOOKUP_PILLAR_PREFIX) &&
        (before?.name !== after.name || before.pillarenv !== after.pillarenv),
    );
    if (placed.length === 0) return [];
    const changedMasters = filterChangesByKind(records, 'master').flatMap(({ after }) => after ?? []);
    const hasEnvValues = placed.some(({ after }) => parseLookupPillarName(after?.name ?? '')?.env);
    const masters = hasEnvValues ? [...(await store.listMasters()), ...changedMasters] : [];
    const envs: EnvsByMaster = new Map(masters.map(({ id, envs }) => [id, envs]));
    const seesEnvs = actor.request?.principal.access.estateWide.has('estate:read') === true;
    const listProblems = (pillar: PillarDraft | undefined) =>
      pillar?.name.startsWith(LOOKUP_PILLAR_PREFIX)
        ? [
            describeLookupNameProblem(pillar.name),
            describeRootEnv(pillar),
            describeUnlisted(pillar, envs, seesEnvs),
          ]
        : [];

    const findings: ChangeFinding[] = [];
    for (const change of placed) {
      const { before, after, isRestored } = change;
      const oldProblems = listProblems(before);
      const detail = listProblems(after).find((problem) => problem && !oldProblems.includes(problem));
      if (after === undefined || detail === undefined) continue;
      const warning = { pillarenv: after.pillarenv, name: after.name, detail };
      // A restore, an export and an undo bring back what was stored, and a proposal may hold one of them.
      const isAllowed =
        isRestored ||
        bulk?.isExport ||
        proposal !== undefined ||
        (await undoesRelocation(store, change, after));
      findings.push(isAllowed ? warning : { ...warning, error: new ColonnadeError('unprocessable', detail) });
    }
    return findings;
  },
};

function describeRootEnv({ name, tgtType, pillarenv }: PillarDraft): string | undefined {
  const lookup = parseLookupPillarName(name);
  if (lookup === undefined || tgtType !== 'root' || pillarenv === BASE_ENV) return undefined;
  const command = `colonnade secret create ${shellQuote(lookup.name)} --env ${shellQuote(lookup.env ?? pillarenv)}`;
  return `${name} is in the root environment ${pillarenv}, which lookups don't search. To give an environment its own value, run: ${command}`;
}

function describeUnlisted(
  pillar: PillarDraft,
  envsByMaster: EnvsByMaster,
  seesEnvs: boolean,
): string | undefined {
  const env = parseLookupPillarName(pillar.name)?.env;
  if (env === undefined) return undefined;
  const master = findOnlyMaster(pillar, envsByMaster);
  const listed = master === undefined ? [...envsByMaster.values()].flat() : (envsByMaster.get(master) ?? []);
  if (listed.includes(env)) return undefined;
  const reason = master === undefined ? 'no master lists' : `${master} doesn't list`;
  const problem = `${pillar.name} could never be looked up, because ${reason} the environment ${env}`;
  // `master set --env` replaces the list, and the caller may have no right to see it.
  if (master === undefined || !seesEnvs)
    return `${problem}. Correct it, or list it first, along with the master's other environments: colonnade master set ${master ?? 'MASTER'} --env ${shellQuote(env)}`;
  const options = [...listed, env].map((name) => `--env ${shellQuote(name)}`);
  return `${problem}. Correct it, or list it first: colonnade master set ${master} ${options.join(' ')}`;
}

/** Any master's minions can join a collection, but `MASTER.secrets` is meant for one. */
function findOnlyMaster({ pillarenv }: PillarDraft, envsByMaster: EnvsByMaster): string | undefined {
  const scope = parseEnv(pillarenv);
  if (scope.kind === 'minion') return scope.master;
  if (scope.kind !== 'collection' || !scope.collectionId.endsWith(LOOKUP_COLLECTION_SUFFIX)) return undefined;
  const master = scope.collectionId.slice(0, -LOOKUP_COLLECTION_SUFFIX.length);
  return envsByMaster.has(master) ? master : undefined;
}
