import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import {
  assertSafeKeyVersionChange,
  type KeyVersionChange,
  type KeyVersionRestrictions,
  openChangeLog,
} from './change-log.ts';
import type { Kek, KekProvider } from './envelope.ts';
import type { KmsStateStore } from './state/state.ts';
import {
  computeVersionStates,
  findActiveVersion,
  getActiveVersionAgeMs,
  hasPendingVersion,
  type KeyState,
  openVersionFiles,
  type RootKey,
  type VersionFile,
  type VersionFiles,
} from './versions.ts';

export type KeyVersion = Pick<VersionFile, 'version' | 'kid' | 'created_at_ms' | 'active_from_ms'> & {
  state: KeyState;
  /** When the version was destroyed, and when it will be erased. Both are null unless it has been destroyed. */
  destroyed_at_ms: number | null;
  erase_after_ms: number | null;
  /** An upper bound on the number of encryptions with this version. */
  encryptions: number;
};

/** The versions of one named key. */
export type Keyring = KekProvider & {
  name: string;
  versions(): readonly KeyVersion[];
  /** The oldest version that may decrypt. */
  minVersion(): number;
  /**
   * The time since the active version was activated. Undefined while a new version is pending, or if the next version
   * must be created with a different root key.
   */
  ageMs(): number | undefined;
  /** Whether another process has changed the root key, in which case this process must not create any new keys. */
  hasRootKeyChanged(): boolean;
  /**
   * Creates the next version, which becomes active once every replica has had time to load it.
   * @param noticeMs an additional delay of at most `MAX_ROTATION_NOTICE_MS`. A rotation without one overtakes such a version,
   * because it may be the response to a leak
   * @throws ColonnadeError `conflict` if a new version is already pending, or `unavailable`
   */
  rotate(noticeMs?: number): Promise<KeyVersion>;
  /**
   * Bars older versions from decrypting. Lowering the minimum lets them decrypt again.
   * @throws ColonnadeError `bad_request`, `not_found`, `conflict`, `unavailable`
   */
  setMinVersion(version: number): Promise<void>;
  /**
   * Destroys a retired, barred version. It is erased after `undoMs`.
   * @throws like `setMinVersion`
   */
  destroy(version: number, undoMs: number): Promise<KeyVersion>;
  /**
   * Undoes `destroy`, unless the version has already been erased.
   * @throws like `setMinVersion`
   */
  undestroy(version: number): Promise<KeyVersion>;
  /**
   * Restarts, at a given time, the undo period of each earlier destruction. Repeating the call changes nothing.
   * @param readSinceMs returns that time, and is called only if an erasure is pending
   * @returns the versions whose erasure was postponed
   * @throws ColonnadeError `conflict`, `unavailable`
   */
  restartUndoPeriods(readSinceMs: () => Promise<number>, undoMs: number): Promise<readonly KeyVersion[]>;
  /** Whether a version is permanently gone. One that is due may still be kept: see `eraseDue`. */
  isErased(version: number): boolean;
  /** Identifies each destruction that was undone, by the time at which it was ordered. */
  undoneDestructionsMs(): readonly number[];
  /**
   * Erases and returns the versions that are due, including any whose erasure was interrupted by a crash.
   * @param record wraps each erasure
   * @param isUndone whether a newer copy of this keyring has undone a destruction, in which case the version is kept
   */
  eraseDue(
    record?: RecordErasure,
    isUndone?: (destroyedAtMs: number) => Promise<boolean>,
  ): Promise<readonly KeyVersion[]>;
  /** Loads other replicas' versions and decisions, and returns whether anything changed. */
  refresh(): Promise<boolean>;
};

type RecordErasure = (version: number, erase: () => Promise<KeyVersion>) => Promise<KeyVersion>;

export type KeyringOptions = {
  state: KmsStateStore;
  name: string;
  root: RootKey;
  /** Keys encrypted with this root key are re-encrypted with `root`. Pillar values don't change. */
  oldRoot?: RootKey | undefined;
  /** Becomes version 1 of an empty keyring. An existing keyring must already contain it. */
  initialKek?: Kek | undefined;
  /** The delay between creating a version and first using it. */
  prepublishMs: number;
  nowMs?: () => number;
};

/**
 * A version that activates further in the future than both this and twice `prepublishMs` is assumed to come from a
 * wrong clock. Don't lower the limit: a replica with a slow clock would then replace valid pending versions, and the
 * replacements would become active immediately on the other replicas.
 */
const MAX_PENDING_MS = 3_600_000;

/** The longest that a version is published in addition to `prepublishMs`. */
export const MAX_ROTATION_NOTICE_MS = 3_600_000;

/**
 * Opens a named key, creating its first version if needed. If several replicas start on the same folder at once,
 * exactly one creates it.
 * @throws ColonnadeError `misconfigured` for the wrong root key, a corrupt file, or an `initialKek` that doesn't match
 */
export async function openKeyring(options: KeyringOptions): Promise<Keyring> {
  const { state, name, prepublishMs, nowMs = Date.now } = options;
  const dir = path.join('keyring', name);
  state.open(path.dirname(dir));
  const log = await openChangeLog(state, `${dir}.changes`, name);
  const useCounter = openUseCounter(state, `${dir}.uses`);
  let readAtMs = 0;
  const versionFiles = openVersionFiles({ ...options, dir });
  const { files } = versionFiles;
  const maxPendingMs = Math.max(2 * prepublishMs, MAX_PENDING_MS);

  const refresh = async (): Promise<boolean> => {
    const startedMs = nowMs();
    await state.refresh();
    const isChanged = await log.refresh();
    const isNew = await versionFiles.refresh();
    readAtMs = startedMs;
    return isChanged || isNew;
  };
  // A date that is set back must neither leave the key without an active version nor bring back a barred one.
  const getEffectiveNowMs = (): number => {
    const { minVersion } = log.rules();
    const usable = files().filter((file) => file.version >= minVersion && file.destroyed_at_ms === null);
    return Math.max(nowMs(), Math.min(...usable.map((file) => file.active_from_ms)));
  };
  const listVersions = (): KeyVersion[] =>
    toKeyVersions(files(), log.rules(), useCounter, getEffectiveNowMs());
  const findVersion = (version: number) => listVersions().find((candidate) => candidate.version === version);
  const appendDecision = async (decision: KeyVersionChange): Promise<KeyVersion> => {
    if (!(await log.append(decision, nowMs())))
      throw new ColonnadeError(
        'conflict',
        `another request changed the key ${name} at the same time: check its versions and try again`,
      );
    return findVersion(decision.version) as KeyVersion;
  };
  const applyDecision = async (decision: KeyVersionChange): Promise<KeyVersion> => {
    await refresh();
    const activeVersion = findActiveVersion(files(), getEffectiveNowMs())?.version ?? 0;
    const status = { state: findVersion(decision.version)?.state, activeVersion, nowMs: nowMs() };
    assertSafeKeyVersionChange(decision, log.rules(), status);
    return await appendDecision(decision);
  };
  const isRotating = (noticeMs: number): boolean => {
    if (noticeMs > 0) return hasPendingVersion(files(), nowMs(), maxPendingMs + MAX_ROTATION_NOTICE_MS);
    const canOvertake = (file: VersionFile) =>
      file.active_from_ms > nowMs() && file.active_from_ms - file.created_at_ms > prepublishMs;
    const blockingFiles = files().filter((file) => !canOvertake(file));
    return hasPendingVersion(blockingFiles, nowMs(), maxPendingMs);
  };
  const createVersion = (version: number, activeFromMs: number, importedKek?: Kek) =>
    versionFiles.create(version, { nowMs: nowMs(), activeFromMs }, importedKek);

  await refresh();
  if (files().length === 0) {
    await createVersion(1, nowMs(), options.initialKek);
    await refresh();
  }
  assertKekInKeyring(options, versionFiles);

  return {
    name,
    active() {
      const version = findActiveVersion(files(), getEffectiveNowMs());
      const key = version && versionFiles.find(version.kid)?.key;
      if (version === undefined || key === undefined)
        throw new ColonnadeError('key_not_configured', `no version of the key ${name} is active`);
      return { kid: version.kid, key };
    },
    find(kid) {
      const { minVersion, destructions } = log.rules();
      const { file, key } = versionFiles.find(kid) ?? {};
      if (file === undefined || file.version < minVersion || destructions.has(file.version)) return undefined;
      return key && { kid, key };
    },
    async prepare(encryptions) {
      // A new version becomes active only after a delay, so a replica that has read the folder within that delay
      // already has it. If the clock went back, we can't tell how long ago that read was.
      const elapsedMs = nowMs() - readAtMs;
      if (elapsedMs < 0 || elapsedMs >= prepublishMs / 2) await refresh();
      const active = findActiveVersion(files(), getEffectiveNowMs());
      if (active !== undefined) await useCounter.claim(active.version, encryptions);
    },
    versions: listVersions,
    minVersion: () => log.rules().minVersion,
    ageMs: () =>
      versionFiles.hasRootKeyChanged()
        ? undefined
        : getActiveVersionAgeMs(files(), nowMs(), maxPendingMs + MAX_ROTATION_NOTICE_MS),
    hasRootKeyChanged: versionFiles.hasRootKeyChanged,
    async rotate(noticeMs = 0) {
      await refresh();
      const next = Math.max(...files().map(({ version }) => version)) + 1;
      if (versionFiles.hasRootKeyChanged())
        throw new ColonnadeError(
          'conflict',
          `the key ${name} is now encrypted with another root key: rotate on a replica that has the new root key, and restart this replica with it`,
        );
      if (isRotating(noticeMs) || !(await createVersion(next, nowMs() + prepublishMs + noticeMs)))
        throw new ColonnadeError(
          'conflict',
          `the key ${name} is being rotated: wait until its next version is active`,
        );
      await refresh();
      return findVersion(next) as KeyVersion;
    },
    setMinVersion: async (version) =>
      void (await applyDecision({ op: 'min-version', version, erase_after_ms: null })),
    destroy: (version, undoMs) => applyDecision({ op: 'destroy', version, erase_after_ms: nowMs() + undoMs }),
    undestroy: (version) => applyDecision({ op: 'undestroy', version, erase_after_ms: null }),
    async restartUndoPeriods(readSinceMs, undoMs) {
      if ([...log.rules().destructions.values()].every(({ isErased }) => isErased)) return [];
      const sinceMs = await readSinceMs();
      const postponed: KeyVersion[] = [];
      for (const { version } of files()) {
        const destruction = log.rules().destructions.get(version);
        if (destruction === undefined || destruction.isErased) continue;
        if (destruction.destroyedAtMs >= sinceMs || destruction.eraseAfterMs >= sinceMs + undoMs) continue;
        postponed.push(await appendDecision({ op: 'destroy', version, erase_after_ms: sinceMs + undoMs }));
      }
      return postponed;
    },
    isErased: (version) => log.rules().destructions.get(version)?.isErased === true,
    undoneDestructionsMs: () => log.rules().undoneDestructionsMs,
    async eraseDue(record = (_, erase) => erase(), isUndone) {
      const erased: KeyVersion[] = [];
      for (const { version, sealed } of files()) {
        const destruction = log.rules().destructions.get(version);
        if (destruction === undefined || sealed === null || nowMs() < destruction.eraseAfterMs) continue;
        if (!destruction.isErased && (await isUndone?.(destruction.destroyedAtMs))) continue;
        const erase = async () => {
          if (!destruction.isErased) await applyDecision({ op: 'erase', version, erase_after_ms: null });
          await versionFiles.erase(version, destruction.destroyedAtMs);
          return findVersion(version) as KeyVersion;
        };
        erased.push(await record(version, erase));
      }
      return erased;
    },
    refresh,
  };
}

/**
 * A KEK that is configured alongside a keyring must be part of it. Encrypting with one key and decrypting with another
 * would lose data.
 */
function assertKekInKeyring(
  { initialKek, name }: KeyringOptions,
  versionFiles: Pick<VersionFiles, 'find'>,
): void {
  if (initialKek === undefined) return;
  const existing = versionFiles.find(initialKek.kid);
  if (existing?.key?.equals(initialKek.key) === true || existing?.file.destroyed_at_ms != null) return;
  const problem = existing === undefined ? 'is not in the keyring' : 'differs from the one in the keyring';
  throw new ColonnadeError(
    'misconfigured',
    `the KEK ${initialKek.kid} ${problem} (key ${name}). A KEK can only be imported into an empty keyring; remove PILLARS_KEK_FILE and PILLARS_KEK_B64, or provide the KEK that the keyring has`,
  );
}

function toKeyVersions(
  files: readonly VersionFile[],
  { destructions }: KeyVersionRestrictions,
  useCounter: KeyUseCounter,
  nowMs: number,
): KeyVersion[] {
  const states = computeVersionStates(files, nowMs, destructions);
  return files
    .toSorted((a, b) => a.version - b.version)
    .map(({ version, kid, created_at_ms, active_from_ms }) => ({
      version,
      kid,
      created_at_ms,
      active_from_ms,
      state: states.get(version) as KeyState,
      destroyed_at_ms: destructions.get(version)?.destroyedAtMs ?? null,
      erase_after_ms: destructions.get(version)?.eraseAfterMs ?? null,
      encryptions: useCounter.count(version),
    }));
}

/**
 * The number of encryptions that each byte of a counter file represents. The byte is written first, so a killed replica
 * may overcount but never undercounts.
 */
export const KEY_USES_PER_COUNTER_BYTE = 16_384;

/** The maximum number of encryptions with random nonces for one AES-GCM key (NIST SP 800-38D, 8.3). */
export const MAX_KEY_USES = 2 ** 32;

/** Counts the encryptions done with each key version, across all replicas. */
export type KeyUseCounter = {
  /**
   * Reserves `count` encryptions before a replica performs them.
   * @throws ColonnadeError `unavailable`
   */
  claim(version: number, count: number): Promise<void>;
  /** Returns an upper bound on the number of encryptions. */
  count(version: number): number;
};

function openUseCounter(state: KmsStateStore, dir: string): KeyUseCounter {
  state.open(dir);
  const allowances = new Map<number, number>();
  const getCounterFile = (version: number) => path.join(dir, `v${String(version).padStart(6, '0')}`);
  return {
    async claim(version, count) {
      // Deduct before awaiting, so that concurrent batches never spend the same allowance.
      const remaining = (allowances.get(version) ?? 0) - count;
      allowances.set(version, remaining);
      if (remaining >= 0) return;
      const bytes = Math.ceil(-remaining / KEY_USES_PER_COUNTER_BYTE);
      allowances.set(version, remaining + bytes * KEY_USES_PER_COUNTER_BYTE);
      try {
        await state.addToCounter(getCounterFile(version), bytes);
      } catch (error) {
        allowances.set(version, (allowances.get(version) ?? 0) - bytes * KEY_USES_PER_COUNTER_BYTE);
        throw error;
      }
    },
    count: (version) => state.readCounter(getCounterFile(version)) * KEY_USES_PER_COUNTER_BYTE,
  };
}
