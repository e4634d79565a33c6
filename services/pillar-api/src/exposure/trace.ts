import { getLookupName, isWholeSecret, listReadableScalars, readOutline } from '@colonnade/contracts';
import type { PillarVersion } from '@colonnade/estate-store';
import { findField, formatFieldPath, listMarkers, parsePath, valueToOutline } from '@colonnade/value/outline';
import { toReadableOutline } from '../secrets/readable.ts';
import { listSealedIds } from '../secrets/sealed-ids.ts';
import {
  type ExposureFinding,
  type ExposureReason,
  listPillarSecrets,
  listSecretFieldIds,
  type PillarSecret,
} from './secrets.ts';

/** Follows one pillar's secrets through its versions, without I/O or access to plaintext. */

/** A reveal in the audit log. If its record has only the time, the version is inferred from that. */
export type AuditedReveal = {
  atMs: number;
  clock?: number | undefined;
  fields?: readonly string[] | undefined;
  /** Set if the version was shown to every viewer. */
  why?: 'was-plain';
};

/** The proposed secrets by ID: whether the user proposed each one, and when it was proposed. */
export type ProposedSecretAuthorship = ReadonlyMap<string, { isOwn: boolean; atMs: number }>;

/** The reasons a user may know a plaintext. Versions with the same plaintext share one set. */
type Reasons = Set<ExposureReason>;

/**
 * Returns a pillar's current secrets that the user may know.
 * @param versions oldest first
 * @param names every name that the user has acted under
 * @param offers a secret from a proposal is known to its author, and not to the person who applied the files
 */
export function findSecretsKnownToUser(
  versions: readonly PillarVersion[],
  names: ReadonlySet<string>,
  reveals: readonly AuditedReveal[],
  offers: ProposedSecretAuthorship = new Map(),
): ExposureFinding[] {
  const pillar = versions.at(-1);
  if (pillar === undefined || pillar.op === 'delete') return [];
  const { fields, wholeReasons } = traceVersions(versions, names, reveals, offers);
  const getReasons = ({ ids }: PillarSecret) =>
    ids.length === 0 ? wholeReasons : new Set(ids.flatMap((id) => [...(fields.get(id) ?? [])]));
  return listPillarSecrets(pillar)
    .map((secret) => ({ pillar, secret, reasons: [...getReasons(secret)] }))
    .filter(({ reasons }) => reasons.length > 0);
}

/** Like `findSecretsKnownToUser`, but for the fields that the pillar no longer has. The result is keyed by their IDs. */
export function traceRemovedFields(
  versions: readonly PillarVersion[],
  names: ReadonlySet<string>,
  reveals: readonly AuditedReveal[],
  offers: ProposedSecretAuthorship = new Map(),
): Map<string, Reasons> {
  const { fields } = traceVersions(versions, names, reveals, offers);
  // The audit log still names a revealed field after its versions are gone.
  for (const id of reveals.flatMap((reveal) => reveal.fields ?? []))
    if (!fields.has(id)) fields.set(id, new Set(['revealed']));
  const last = versions.at(-1);
  const current = new Set(last?.op === 'delete' ? [] : listSecretFieldIds(last));
  return new Map([...fields].filter(([id, reasons]) => reasons.size > 0 && !current.has(id)));
}

/** Returns the reasons for every field that the pillar ever had, and for its last whole secret. */
function traceVersions(
  versions: readonly PillarVersion[],
  names: ReadonlySet<string>,
  reveals: readonly AuditedReveal[],
  offers: ProposedSecretAuthorship,
): { fields: Map<string, Reasons>; wholeReasons: Reasons } {
  const byVersion = Map.groupBy(reveals, (reveal) => findRevealedVersion(versions, reveal));
  const listRevealedIds = (reason: AuditedReveal['why']) =>
    new Set(reveals.flatMap(({ fields, why }) => (why === reason ? (fields ?? []) : [])));
  const revealedIds = listRevealedIds(undefined);
  const shownIds = listRevealedIds('was-plain');
  const getEarlierReasons = createEarlierReasonFinder(versions);
  const fields = new Map<string, Reasons>();
  const reasonsByCiphertext = new Map<unknown, Reasons>();
  let wholeReasons: Reasons = new Set();
  for (const [i, version] of versions.entries()) {
    const before = versions[i - 1];
    const authorReasons: ExposureReason[] = isAuthor(version, before, names) ? ['wrote'] : [];
    const getAuthorReasons = (id = ''): ExposureReason[] => {
      const offer = offers.get(id);
      return offer?.isOwn === false && offer.atMs <= version.updatedAtMs ? [] : authorReasons;
    };
    const revealReasons = (byVersion.get(version) ?? []).flatMap((reveal): ExposureReason[] =>
      reveal.fields ? [] : [reveal.why ?? 'revealed'],
    );
    if (version.isSecret && (version.purged || isWholeSecret(version))) {
      const key = getCiphertext(version) ?? version;
      const id = offers.size > 0 ? listSealedIds(version)[0]?.id : undefined;
      wholeReasons =
        reasonsByCiphertext.get(key) ??
        computeWholeSecretReasons(
          version,
          before,
          { last: wholeReasons, all: reasonsByCiphertext },
          getAuthorReasons(id),
        );
      reasonsByCiphertext.set(key, wholeReasons);
      if (offers.get(id ?? '')?.isOwn) wholeReasons.add('wrote');
      for (const reason of revealReasons) wholeReasons.add(reason);
      continue;
    }
    // Mark an unsealed secret as exposed, because a restore can make the same plaintext secret again.
    if (before && isWholeSecret(before) && !version.isSecret) wholeReasons.add('was-plain');
    for (const id of listUnsealedFieldIds(before, version)) fields.get(id)?.add('was-plain');
    // There is no way to tell which fields the purged versions had.
    const wasRevealed =
      before?.purged === true && [...reasonsByCiphertext.values()].some((reasons) => reasons.has('revealed'));
    for (const { field, ids, isGenerated } of listPillarSecrets(version)) {
      for (const id of ids) {
        const reasons =
          fields.get(id) ??
          new Set(
            isGenerated
              ? []
              : [
                  ...getAuthorReasons(id),
                  ...getInheritedReasons(before, wholeReasons, authorReasons),
                  ...getEarlierReasons(i, field),
                ],
          );
        fields.set(id, reasons);
        for (const reason of revealReasons) reasons.add(reason);
        if (offers.get(id)?.isOwn) reasons.add('wrote');
        if (wasRevealed || revealedIds.has(id)) reasons.add('revealed');
        if (shownIds.has(id)) reasons.add('was-plain');
      }
    }
  }
  return { fields, wholeReasons };
}

/** Returns the IDs of the secret fields that this version replaces with plain values. */
export function listUnsealedFieldIds(before: PillarVersion | undefined, version: PillarVersion): string[] {
  if (before === undefined || version.purged) return [];
  const outline = readOutline(version.value)?.value ?? valueToOutline(version.value);
  return listPillarSecrets(before).flatMap(({ field, ids }) => {
    const current = findField(outline, parsePath(field));
    return current === undefined || listMarkers(current.value).length > 0 ? [] : ids;
  });
}

/**
 * Returns the version that a reveal showed. If that version has been removed, it returns the oldest remaining one,
 * which may hold the same secrets.
 */
function findRevealedVersion(
  versions: readonly PillarVersion[],
  { clock, atMs }: AuditedReveal,
): PillarVersion | undefined {
  const revealed = versions.findLast((version) =>
    clock === undefined ? version.updatedAtMs <= atMs : version.tick <= clock,
  );
  return revealed ?? versions[0];
}

/**
 * Whether the user wrote this version. The pillar's creator counts as an author of the oldest remaining version, which
 * may still hold the original value.
 */
function isAuthor(
  version: PillarVersion,
  before: PillarVersion | undefined,
  names: ReadonlySet<string>,
): boolean {
  return names.has(version.updatedBy) || (before === undefined && names.has(version.createdBy));
}

/** The ciphertext identifies a value even across a rewrap, which changes only the wrapped key. */
export function getCiphertext({ value }: PillarVersion): string | undefined {
  return (value as { $enc?: { ct_b64?: string } } | null)?.$enc?.ct_b64;
}

/**
 * Returns the reasons a user may know a whole secret whose ciphertext has changed. A restore re-encrypts, so its value
 * could be any earlier one.
 */
function computeWholeSecretReasons(
  { op }: PillarVersion,
  before: PillarVersion | undefined,
  { last, all }: { last: Reasons; all: ReadonlyMap<unknown, Reasons> },
  authorReasons: readonly ExposureReason[],
): Reasons {
  if (before === undefined) return new Set(authorReasons);
  if (!before.isSecret) return new Set([...authorReasons, 'was-plain']);
  if (op === 'move' || op === 'delete') return last;
  return new Set(op === 'restore' ? [...all.values()].flatMap((reasons) => [...reasons]) : authorReasons);
}

/**
 * Returns the reasons that a new secret field inherits from the previous version. If that version was purged, the field
 * may have been plain in it.
 */
function getInheritedReasons(
  before: PillarVersion | undefined,
  wholeReasons: Reasons,
  authorReasons: readonly ExposureReason[],
): ExposureReason[] {
  if (before?.purged) return [before.isSecret ? 'purged' : 'was-plain'];
  if (before === undefined || !isWholeSecret(before)) return [];
  // The author had to reveal the whole secret to split it.
  return [...wholeReasons, ...(authorReasons.length > 0 ? (['revealed'] as const) : [])];
}

/**
 * Returns a function that says why a field that becomes secret in a version may have been plain before the previous
 * one. A write compares new secrets only with the previous version, and purges the history if it finds one there.
 */
function createEarlierReasonFinder(versions: readonly PillarVersion[]) {
  const textsByVersion = new Map<PillarVersion, Map<string, string>>();
  const readTexts = (version: PillarVersion) =>
    textsByVersion.getOrInsertComputed(version, () => {
      const scalars = listReadableScalars(toReadableOutline(version));
      return new Map(scalars.map(({ exactSteps, text }) => [formatFieldPath(exactSteps), text]));
    });
  const fieldsByVersion = new Map<PillarVersion, Set<string>>();
  const readSecretFields = (version: PillarVersion) =>
    fieldsByVersion.getOrInsertComputed(
      version,
      () => new Set(listPillarSecrets(version).map(({ field }) => field)),
    );
  return (index: number, field: string): ExposureReason[] => {
    const before = versions[index - 1];
    if (before === undefined || before.purged || isWholeSecret(before)) return [];
    if (readSecretFields(before).has(field)) return [];
    const earlier = versions.slice(0, index);
    // A lookup secret's values can be encrypted without a purge.
    const compared = new Set(getLookupName(before.name) === undefined ? readTexts(before).values() : []);
    const texts = earlier.flatMap((version) => readTexts(version).get(field) || []);
    if (texts.some((text) => !compared.has(text))) return ['was-plain'];
    return earlier.some(({ purged }) => purged) ? ['purged'] : [];
  };
}
