import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { checkDecision, type KeyDecision, type KeyRules, openChangeLog } from './changes.ts';
import type { Kek, Keys } from './envelope.ts';
import type { State } from './state/state.ts';
import {
  activeOf,
  ageOfActiveMs,
  isNextWaiting,
  type KeyState,
  openVersionFiles,
  type RootKey,
  statesOf,
  type VersionFile,
  type VersionFiles,
} from './versions.ts';

export type KeyVersion = Pick<VersionFile, 'version' | 'kid' | 'created_at_ms' | 'active_from_ms'> & {
  state: KeyState;
  /** When it was given up, and when it is erased; null: it is kept. */
  destroyed_at_ms: number | null;
  erase_after_ms: number | null;
  /** At most so many encryptions were done with it. */
  encryptions: number;
};

/** The versions of one named key. */
export type Keyring = Keys & {
  name: string;
  versions(): readonly KeyVersion[];
  /** Older versions open nothing. */
  minVersion(): number;
  /**
   * How long the active version has been active, in milliseconds. Undefined while a next version waits, or when another
   * root key must make it.
   */
  ageMs(): number | undefined;
  /** Whether another process has changed the root key, so that this one must seal no new key. */
  isMoved(): boolean;
  /**
   * Makes the next version, which seals after the time it takes every replica to know it.
   * @throws ColonnadeError `conflict` while a next version waits already, `unavailable`
   */
  rotate(): Promise<KeyVersion>;
  /**
   * Bars versions below this one from opening, or lets them open again.
   * @throws ColonnadeError `bad_request`, `not_found`, `conflict`, `unavailable`
   */
  setMinVersion(version: number): Promise<void>;
  /** Destroys a retired version that is barred from opening. It is erased after `undoMs`. @throws as setMinVersion */
  destroy(version: number, undoMs: number): Promise<KeyVersion>;
  /** Undoes `destroy`, until the version is erased. @throws as setMinVersion */
  undestroy(version: number): Promise<KeyVersion>;
  /**
   * Erases the versions that are due, and those that a killed replica had decided to erase. Returns them.
   * @param record wraps each erasure
   */
  eraseDue(record?: RecordErasure): Promise<readonly KeyVersion[]>;
  /** Reads what other replicas have made and decided. Returns whether there is something new. */
  refresh(): Promise<boolean>;
};

type RecordErasure = (version: number, erase: () => Promise<KeyVersion>) => Promise<KeyVersion>;

export type KeyringOptions = {
  state: State;
  name: string;
  root: RootKey;
  /** Keys sealed by this one are sealed anew by `root`; values stay as they are. */
  oldRoot?: RootKey | undefined;
  /** Becomes version one of a keyring that is empty, and must agree with the one that is not. */
  first?: Kek | undefined;
  /** From a version's making to its first use, milliseconds. */
  prepublishMs: number;
  nowMs?: () => number;
};

/**
 * A version that waits longer than this, or than twice the delay before its first use, was made by a wrong clock. The
 * limit cannot be lower: to a late clock every next version lies far ahead, and its replacement would be used at once.
 */
const WAIT_MOST_MS = 3_600_000;

/**
 * Opens a key of the keyring, and makes its first version if there is none. When replicas start at once on one folder,
 * exactly one makes it.
 * @throws ColonnadeError `misconfigured`: a root key that cannot open it, a broken file, another first key
 */
export async function openKeyring(options: KeyringOptions): Promise<Keyring> {
  const { state, name, prepublishMs, nowMs = Date.now } = options;
  const dir = path.join('keyring', name);
  state.open(path.dirname(dir));
  const log = await openChangeLog(state, `${dir}.changes`, name);
  const uses = openUses(state, `${dir}.uses`);
  let readAtMs = 0;
  const stored = openVersionFiles({ ...options, dir });
  const { files } = stored;
  const farMs = Math.max(2 * prepublishMs, WAIT_MOST_MS);

  const refresh = async (): Promise<boolean> => {
    const startedMs = nowMs();
    await state.refresh();
    const isChanged = await log.refresh();
    const isNew = await stored.refresh();
    readAtMs = startedMs;
    return isChanged || isNew;
  };
  const view = (): KeyVersion[] => viewOf(files(), log.rules(), uses, nowMs());
  const viewVersion = (version: number) => view().find((one) => one.version === version);
  const decide = async (decision: KeyDecision): Promise<KeyVersion> => {
    await refresh();
    const activeVersion = activeOf(files(), nowMs())?.version ?? 0;
    const known = { state: viewVersion(decision.version)?.state, activeVersion, nowMs: nowMs() };
    checkDecision(decision, log.rules(), known);
    if (!(await log.append(decision, nowMs())))
      throw new ColonnadeError(
        'conflict',
        `the key ${name} was changed at the same time by another request: check its versions, and ask again`,
      );
    return viewVersion(decision.version) as KeyVersion;
  };
  const make = (version: number, activeFromMs: number, given?: Kek) =>
    stored.make(version, { nowMs: nowMs(), activeFromMs }, given);

  await refresh();
  if (files().length === 0) {
    await make(1, nowMs(), options.first);
    await refresh();
  }
  checkFirst(options, stored);

  return {
    name,
    active() {
      const version = activeOf(files(), nowMs());
      const key = version && stored.find(version.kid)?.key;
      if (version === undefined || key === undefined)
        throw new ColonnadeError('key_not_configured', `no version of the key ${name} is active`);
      return { kid: version.kid, key };
    },
    find(kid) {
      const { minVersion, ends } = log.rules();
      const { file, key } = stored.find(kid) ?? {};
      if (file === undefined || file.version < minVersion || ends.has(file.version)) return undefined;
      return key && { kid, key };
    },
    async prepare(encryptions) {
      // A new version seals only after a delay, so a replica that read the folder within that delay knows it. After the
      // clock went back, the time since the read is unknown.
      const sinceMs = nowMs() - readAtMs;
      if (sinceMs < 0 || sinceMs >= prepublishMs / 2) await refresh();
      const active = activeOf(files(), nowMs());
      if (active !== undefined) await uses.claim(active.version, encryptions);
    },
    versions: view,
    minVersion: () => log.rules().minVersion,
    ageMs: () => (stored.isMoved() ? undefined : ageOfActiveMs(files(), nowMs(), farMs)),
    isMoved: stored.isMoved,
    async rotate() {
      await refresh();
      const next = Math.max(...files().map(({ version }) => version)) + 1;
      if (stored.isMoved())
        throw new ColonnadeError(
          'conflict',
          `another root key seals the key ${name} now: rotate on a replica with the new root key, and restart this replica with that key`,
        );
      if (isNextWaiting(files(), nowMs(), farMs) || !(await make(next, nowMs() + prepublishMs)))
        throw new ColonnadeError(
          'conflict',
          `the key ${name} is being rotated: wait until its next version is active`,
        );
      await refresh();
      return viewVersion(next) as KeyVersion;
    },
    setMinVersion: async (version) =>
      void (await decide({ op: 'min-version', version, erase_after_ms: null })),
    destroy: (version, undoMs) => decide({ op: 'destroy', version, erase_after_ms: nowMs() + undoMs }),
    undestroy: (version) => decide({ op: 'undestroy', version, erase_after_ms: null }),
    async eraseDue(record = (_, erase) => erase()) {
      const erased: KeyVersion[] = [];
      for (const { version, sealed } of files()) {
        const end = log.rules().ends.get(version);
        if (end === undefined || sealed === null || nowMs() < end.eraseAfterMs) continue;
        const erase = async () => {
          if (!end.isErased) await decide({ op: 'erase', version, erase_after_ms: null });
          await stored.erase(version, end.destroyedAtMs);
          return viewVersion(version) as KeyVersion;
        };
        erased.push(await record(version, erase));
      }
      return erased;
    },
    refresh,
  };
}

/** A KEK that is configured beside a keyring must be in it: sealing with one and opening with another loses data. */
function checkFirst({ first, name }: KeyringOptions, stored: Pick<VersionFiles, 'find'>): void {
  if (first === undefined) return;
  const known = stored.find(first.kid);
  if (known?.key?.equals(first.key) === true || known?.file.destroyed_at_ms != null) return;
  const what = known === undefined ? 'is not in the keyring' : 'differs from the one in the keyring';
  throw new ColonnadeError(
    'misconfigured',
    `the KEK ${first.kid} ${what} (key ${name}). A KEK becomes version one only of an empty keyring; remove PILLARS_KEK_FILE and PILLARS_KEK_B64, or give the keyring's own`,
  );
}

function viewOf(files: readonly VersionFile[], { ends }: KeyRules, uses: Uses, nowMs: number): KeyVersion[] {
  const states = statesOf(files, nowMs, ends);
  return files
    .toSorted((a, b) => a.version - b.version)
    .map(({ version, kid, created_at_ms, active_from_ms }) => ({
      version,
      kid,
      created_at_ms,
      active_from_ms,
      state: states.get(version) as KeyState,
      destroyed_at_ms: ends.get(version)?.destroyedAtMs ?? null,
      erase_after_ms: ends.get(version)?.eraseAfterMs ?? null,
      encryptions: uses.count(version),
    }));
}

/**
 * Encryptions a replica may do for one byte in the file: it is written before they are done, so a replica that is killed counts too
 * many and never too few.
 */
export const USES_PER_BYTE = 16_384;

/** Encryptions with random nonces after which a key of AES-GCM should seal nothing more (NIST SP 800-38D, 8.3). */
export const USES_LIMIT = 2 ** 32;

/** How often each version of a key has encrypted, over all replicas. */
export type Uses = {
  /** Before a replica encrypts so many times. @throws ColonnadeError `unavailable` */
  claim(version: number, count: number): Promise<void>;
  /** At most so many encryptions were done. */
  count(version: number): number;
};

function openUses(state: State, dir: string): Uses {
  state.open(dir);
  const left = new Map<number, number>();
  const fileOf = (version: number) => path.join(dir, `v${String(version).padStart(6, '0')}`);
  return {
    async claim(version, count) {
      // Claimed before the wait, so that two batches at once never use the same count.
      const after = (left.get(version) ?? 0) - count;
      left.set(version, after);
      if (after >= 0) return;
      const bytes = Math.ceil(-after / USES_PER_BYTE);
      left.set(version, after + bytes * USES_PER_BYTE);
      try {
        await state.add(fileOf(version), bytes);
      } catch (thrown) {
        left.set(version, (left.get(version) ?? 0) - bytes * USES_PER_BYTE);
        throw thrown;
      }
    },
    count: (version) => state.total(fileOf(version)) * USES_PER_BYTE,
  };
}
