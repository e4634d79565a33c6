import type { TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, formatQuantity, getRolePermissions } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  assertMembershipsDecided,
  assertMembershipsFit,
  findUndecidedMemberships,
  needsDecryption,
} from '@colonnade/merge';
import { createProgress } from '@colonnade/service-kit/progress';
import { fromPlain, type Value } from '@colonnade/value';
import { EXIT, NotFoundWithHint, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { listMastersWithMinion } from '../find-master.ts';
import type { Session } from '../session.ts';
import { createGpgEncryptor } from './gpg.ts';
import { type LookupSource, renderLookups } from './lookups.ts';
import { describeMergeFailures, formatDidYouMean, type MergeFailure } from './merge-failures.ts';
import { prepareMinionMerge } from './merge-minion.ts';
import { revealPillar } from './reveal.ts';
import { readServerEstate } from './server-estate.ts';
import type { RenderedMinion } from './sls.ts';
import { writePillarTree } from './tree.ts';

type Options = {
  out: string;
  gpg: string;
  master: string | undefined;
  /** Empty for all of the master's minions. */
  minion: readonly string[];
  env: readonly string[];
};

/** Salt refuses to run states with this pillar, whereas a minion without a file would run them with an empty one. */
const MERGE_ERROR_PILLAR = { _errors: ["colonnade render could not merge this minion's pillar"] };

/**
 * Writes one master's pillars with their real secrets, each file encrypted for Salt's gpg renderer. A minion that fails
 * to merge doesn't stop the others, so that one broken minion can't keep a team from leaving.
 * @returns the exit code
 */
export async function renderFromServer(session: Session, options: Options): Promise<number> {
  const { out, signal } = session;
  const api = session.api();
  const encrypt = await createGpgEncryptor(options.gpg, session.env);
  await requireEstateWideReveal(api);
  const master = await chooseMaster(api, options);
  const plaintexts = new Map<PillarRecord, Value>();
  const failures: MergeFailure[] = [];
  let revealedCount = 0;
  let lookupSource: LookupSource | undefined;

  async function* renderMinions(): AsyncGenerator<RenderedMinion> {
    using progress = createProgress();
    let hasWaited = false;
    const onWait = () => {
      if (hasWaited) return;
      hasWaited = true;
      out.note('This token has reached its rate limit, so rendering will be slower. See "colonnade limits".');
    };
    const revealOptions = { signal, onWait, onReveal: () => revealedCount++ };
    progress.update('Reading the estate');
    const estate = await readServerEstate(api, master.id, options.minion, options.env);
    const minions = chooseMinions(estate.minions, master.id, options.minion);
    const getScopePillars = (scope: string) => estate.scopes.get(scope) ?? [];
    const decrypt = async (record: PillarRecord) => {
      if (!plaintexts.has(record)) plaintexts.set(record, await revealPillar(api, record, revealOptions));
      return plaintexts.get(record) ?? null;
    };
    if (estate.hasLookups)
      lookupSource = {
        master: master.id,
        minions: minions.map((minion) => {
          const { id } = minion;
          const undecided = findUndecidedMemberships(minion, estate.tree, () => estate.facts.get(id));
          const collections = minion.collections.filter((collectionId) =>
            undecided.every(({ collection }) => collection !== collectionId),
          );
          return { ...minion, collections, grains: estate.grains.get(id) };
        }),
        // The minions that --minion leaves out would pass for new ones, and miss their overrides.
        servesNewMinions: options.minion.length === 0 && master.on_unknown_minion === 'register',
        envs: options.env,
        masterEnvs: master.envs,
        tree: estate.tree,
        rules: estate.rules,
        getScopePillars,
        decrypt,
      };
    for (const [index, minion] of minions.entries()) {
      progress.update(`Rendered ${index} of ${formatQuantity(minions.length, 'minion')}`);
      const { id } = minion;
      try {
        assertMembershipsDecided(minion, estate.tree, () => estate.facts.get(id));
        assertMembershipsFit(minion, estate.tree, () => estate.facts.get(id));
        const { keys, build } = prepareMinionMerge(minion, options.env, estate.tree, getScopePillars);
        for (const record of keys.flatMap(({ layers }) => layers).filter(needsDecryption))
          await decrypt(record);
        const { collections, ...built } = build(plaintexts, estate.grains.get(id));
        // Top files may still target collections after Colonnade is gone.
        yield { id, ...built, status: { collections } };
      } catch (error) {
        if (!(error instanceof ColonnadeError) || error.code !== 'value_invalid') throw error;
        failures.push({ id, why: error.message });
        yield { id, pillar: MERGE_ERROR_PILLAR };
      }
    }
  }

  const count = await writePillarTree(options.out, renderMinions(), {
    signal,
    note: out.note,
    secrets: { master: master.id, encrypt },
    renderLookups: () => lookupSource && renderLookups(lookupSource, out.note),
  });
  const envs = master.envs.filter((env) => env !== 'base' && !options.env.includes(env));
  if (envs.length > 0) out.note(`These environments were left out: ${envs.join(', ')}. Add them with --env.`);
  if (master.serve === 'generation')
    out.note(`${master.id} is served from a generation, but the tree has the current values.`);
  if (session.json)
    await out.json(
      fromPlain({
        master: master.id,
        minions: BigInt(count),
        revealed: BigInt(revealedCount),
        failed: failures,
      }),
    );
  else {
    await out.line(
      `Wrote the pillars of ${formatQuantity(count, 'minion')} of ${master.id} to ${options.out}, with ${formatQuantity(revealedCount, 'secret')}, encrypted for ${options.gpg}.`,
    );
    await out.line(
      "The tree is flat: each file holds one minion's whole pillar, without layers or references.",
    );
  }
  if (failures.length === 0) return EXIT.ok;
  for (const line of describeMergeFailures(failures)) out.note(line);
  out.note(
    `The merge failed for ${failures.length} of ${formatQuantity(count, 'minion')}. Their files hold only an error, so Salt will refuse to run their states. Fix the causes and run the command again, or write those files by hand.`,
  );
  return EXIT.differs;
}

/** The API hides what a scoped role may not read, so the tree would silently lack pillars. */
async function requireEstateWideReveal(api: TypedApiClient): Promise<void> {
  const { roles } = await api.call('GET /whoami');
  if (!getRolePermissions(roles).has('secret:reveal'))
    throw new ColonnadeError(
      'forbidden',
      'rendering from the server needs secret:reveal for the whole estate. Ask for a token with the secret-reader role and no scope; "colonnade whoami" shows yours.',
    );
}

async function chooseMaster(api: TypedApiClient, { master: id, minion, env }: Options) {
  let masters =
    id === undefined
      ? await api.readAll('GET /masters', {})
      : [await api.call('GET /masters/:id', { params: { id } })];
  for (const minionId of minion) {
    if (masters.length < 2) break;
    const owners = await listMastersWithMinion(api, minionId);
    // If none of them has this minion, `chooseMinions` reports that once the master is known.
    if (masters.some(({ id }) => owners.includes(id)))
      masters = masters.filter(({ id }) => owners.includes(id));
  }
  const [master] = masters;
  if (master === undefined)
    throw usageErrorWithoutHelp('the estate has no master, so there is nothing to render');
  if (masters.length > 1)
    throw usageError(`choose a master with --master: ${masters.map(({ id }) => id).join(', ')}`);
  const unknownEnv = env.find((name) => name !== 'base' && !master.envs.includes(name));
  if (unknownEnv !== undefined)
    throw new NotFoundWithHint(
      `${master.id} has no environment ${unknownEnv}. Choose from: ${[...new Set(['base', ...master.envs])].join(', ')}.`,
    );
  return master;
}

function chooseMinions<Minion extends { id: string }>(
  minions: Minion[],
  master: string,
  ids: readonly string[],
): Minion[] {
  if (minions.length === 0)
    throw usageErrorWithoutHelp(`${master} has no minions, so there is nothing to render`);
  if (ids.length === 0) return minions;
  const byId = new Map(minions.map((minion) => [minion.id, minion]));
  return [...new Set(ids)].map((id) => {
    const minion = byId.get(id);
    if (minion === undefined)
      throw new NotFoundWithHint(`${master} has no minion ${id}${formatDidYouMean(id, [...byId.keys()])}`);
    return minion;
  });
}
