// Identifies secret fields and generated values for an approval, without decrypting them.
import { hash } from 'node:crypto';
import { type CertificateAuthority, ENC_MARKER, joinOutline, readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { stringifyOrdered, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import {
  buildGenerateMarker,
  createMarker,
  getGeneratedState,
  getMarkerContent,
  getRecipe,
  listMarkers,
  mapMarkers,
} from '@colonnade/value/outline';
import type { EffectsWatcher } from '../effects/effects.ts';
import { findReferenceTargets } from '../effects/reference-graph.ts';
import { GENERATOR_AUTHOR } from '../estate/pipeline-types.ts';
import { listCertificateRecipes } from '../generated-values/slots.ts';

const MAX_VERSIONS_SEARCHED = 100;
const FIELD_ID_LENGTH = 12;

export type SecretVersionResolver = Pick<EffectsWatcher, 'prepare' | 'identify'> & {
  /** Returns the tick at which a user last changed a pillar's secrets, or 0 if no one has since the proposal. */
  findReplacement(pillar: PillarRecord): Promise<number>;
};

/**
 * A generated value counts by its recipe, so that a scheduled rotation changes nothing, and a secret field by its ID.
 * An import can keep both while changing the values, so the last time that a user changed a pillar's secrets after
 * `since` counts too. So does the rotation step of a certificate's CA, which advances before the certificate is reissued.
 * @param editedPids the pids of the proposal's own pillars, whose later changes are replayed instead
 */
export function createSecretVersionResolver(
  store: Pick<EstateStore, 'listVersions' | 'readReasons'>,
  since: number,
  editedPids: ReadonlySet<string | undefined>,
  listAuthorities: () => Promise<readonly CertificateAuthority[]>,
): SecretVersionResolver {
  let authorities: readonly CertificateAuthority[] | undefined;
  // Layers are compared by identity, so each record is converted only once.
  const identified = new WeakMap<PillarRecord, PillarRecord>();

  async function findReplacement({ pid, tick }: PillarRecord): Promise<number> {
    if (tick <= since || editedPids.has(pid)) return 0;
    const versions = await store.listVersions(pid, {
      after: tick + 1,
      limit: MAX_VERSIONS_SEARCHED,
      newestFirst: true,
    });
    const reasons = await store.readReasons(
      versions.map((version) => version.tick).filter((versionTick) => versionTick > since),
    );
    const replacement = versions.find((version, i) => {
      const earlier = versions[i + 1];
      if (version.tick <= since) return true;
      const isGenerated = version.updatedBy === GENERATOR_AUTHOR && !reasons.has(version.tick);
      // The oldest version that was read may hide a user's change, unless it is a minion's first generated value.
      if (earlier === undefined) return !isGenerated || version.createdAtMs !== version.updatedAtMs;
      return !isGenerated && fingerprintSecrets(version) !== fingerprintSecrets(earlier);
    });
    const replacedTick = versions.length === 0 ? tick : (replacement?.tick ?? 0);
    return replacedTick > since ? replacedTick : 0;
  }

  return {
    findReplacement,
    async prepare(pillars) {
      for (const pillar of pillars) {
        const outline = identified.has(pillar) ? undefined : tryReadOutline(pillar);
        if (outline === undefined) continue;
        if (listCertificateRecipes(pillar).length > 0) authorities ??= await listAuthorities();
        const value = withIds(outline.value, await findReplacement(pillar), authorities ?? []);
        identified.set(pillar, { ...pillar, value: joinOutline(pillar.value, { ...outline, value }) });
      }
    },
    identify: (pillar) => identified.get(pillar) ?? pillar,
  };
}

function withIds(outline: Value, replacedTick: number, authorities: readonly CertificateAuthority[]): Value {
  const computeId = (...parts: Value[]) => hash('sha256', stringifyOrdered([replacedTick, ...parts]));
  return mapMarkers(outline, ({ tag, marker }) => {
    if (tag === '!sealed' && replacedTick > 0)
      return createMarker(tag, computeId(getMarkerContent(marker)).slice(0, FIELD_ID_LENGTH));
    if (tag !== '!generate') return marker;
    const recipe = getRecipe(marker);
    const steps = authorities.filter(({ name }) => name === recipe.ca).map(({ step }) => step);
    return buildGenerateMarker(
      recipe,
      toOrderedObject([['id', computeId(recipe, getGeneratedState(marker)?.id ?? null, ...steps)]]),
    );
  });
}

/** A pillar's ciphertext and generated values. A rewrap changes neither. */
function fingerprintSecrets(pillar: PillarRecord): string {
  const outline = tryReadOutline(pillar);
  if (outline === undefined) return '';
  const { ct_b64 = null } = (pillar.value as ValueObject)[ENC_MARKER] as ValueObject;
  const states = listMarkers(outline.value).flatMap(
    ({ tag, marker }) => (tag === '!generate' && getGeneratedState(marker)) || [],
  );
  return stringifyOrdered([ct_b64, states]);
}

/** An unreadable outline counts as none, because the comparison reports it as a broken reference. */
function tryReadOutline(pillar: PillarRecord) {
  return findReferenceTargets(pillar) && readOutline(pillar.value);
}
