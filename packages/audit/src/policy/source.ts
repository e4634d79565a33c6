import { readFileSync, statSync } from 'node:fs';
import type { FlowHealthRegistry } from '@colonnade/service-kit/flow';
import { startJob } from '@colonnade/service-kit/jobs';
import { monitorFileValidity } from '@colonnade/service-kit/watch-files';
import { type AuditTelemetry, noopAuditTelemetry } from '../event/telemetry.ts';
import { compilePolicy, type PolicyEvaluator } from './evaluate.ts';
import { loadPolicy } from './load.ts';
import { createPolicyError } from './read-document.ts';
import type { AuditPolicy, PolicyRule } from './types.ts';

/** The current policy. Disposing it stops watching for changes. */
export type ReloadingPolicy = PolicyEvaluator &
  AsyncDisposable & {
    /**
     * Rereads the file, and keeps the current policy if the new one is invalid.
     * @returns whether a new policy was loaded
     */
    reload(): boolean;
  };

export type ReloadingPolicyOptions = {
  /** If undefined, DEFAULT_POLICY applies. */
  file: string | undefined;
  /** Treats warnings as errors. */
  strict: boolean;
  telemetry: Pick<AuditTelemetry, 'policyLoaded' | 'policyRefused'>;
  /** Tells `colonnade health` while the file is unusable. */
  flows?: FlowHealthRegistry;
  pollMs?: number;
};

const ANY_REQUEST: PolicyRule = {
  level: 'Metadata',
  users: [],
  userGroups: [],
  verbs: [],
  resources: [],
  namespaces: [],
  nonResourceURLs: [],
  omitStages: [],
  omitManagedFields: undefined,
};

/** Records every request at Metadata, except for the liveness and readiness probes, which arrive every few seconds. */
export const DEFAULT_POLICY: AuditPolicy = {
  rules: [{ ...ANY_REQUEST, level: 'None', nonResourceURLs: ['/healthz', '/readyz'] }, ANY_REQUEST],
  omitStages: [],
  omitManagedFields: false,
};

/**
 * Loads the policy, and reloads it on SIGHUP or once a changed file has settled. A replaced file counts as a change,
 * and so does a retargeted symlink, as in a mounted ConfigMap.
 * @throws ColonnadeError `misconfigured` if the initial policy cannot be loaded
 */
export function openReloadingPolicy(options: ReloadingPolicyOptions): ReloadingPolicy {
  const { file, strict, telemetry, flows, pollMs = 1000 } = options;
  if (file === undefined) return openDefaultSource();
  let loadedFingerprint = readFingerprint(file);
  let text = read(file);
  let evaluator = load(text, strict, telemetry, file);

  const reload = (): boolean => {
    try {
      loadedFingerprint = readFingerprint(file);
      const currentText = read(file);
      if (currentText.equals(text)) return false;
      text = currentText;
      evaluator = load(currentText, strict, telemetry, file);
      return true;
    } catch (error) {
      telemetry.policyRefused({ error });
      return false;
    }
  };
  let previousFingerprint = loadedFingerprint;
  const poll = () => {
    const fingerprint = readFingerprint(file);
    // A half-written file can be a valid policy, so wait until the file has been unchanged for one polling interval.
    if (fingerprint !== loadedFingerprint && fingerprint === previousFingerprint) reload();
    previousFingerprint = fingerprint;
    // Unlike `everyMs`, this pause is never shortened.
    return { pauseMs: pollMs };
  };
  const pollJob = startJob({
    everyMs: pollMs,
    waitsFirst: true,
    run: poll,
    logFailure: (error) => telemetry.policyRefused({ error }),
  });
  const fileWatcher = monitorFileValidity(flows, [
    [file, () => load(read(file), strict, noopAuditTelemetry, file)],
  ]);
  const onSignal = () => void reload();
  process.on('SIGHUP', onSignal);
  return {
    evaluate: (attributes) => evaluator.evaluate(attributes),
    reload,
    async [Symbol.asyncDispose]() {
      process.off('SIGHUP', onSignal);
      await pollJob.stop();
      await fileWatcher[Symbol.asyncDispose]();
    },
  };
}

function openDefaultSource(): ReloadingPolicy {
  const evaluator = compilePolicy(DEFAULT_POLICY);
  // SIGHUP means "reload", so it must not terminate a service that has no policy file.
  const onSignal = () => {};
  process.on('SIGHUP', onSignal);
  return {
    evaluate: (attributes) => evaluator.evaluate(attributes),
    reload: () => false,
    async [Symbol.asyncDispose]() {
      process.off('SIGHUP', onSignal);
    },
  };
}

function load(text: Buffer, strict: boolean, telemetry: ReloadingPolicyOptions['telemetry'], file: string) {
  try {
    const { policy, warnings } = loadPolicy(text, { strict });
    telemetry.policyLoaded({ rules: policy.rules.length, warnings });
    return compilePolicy(policy);
  } catch (cause) {
    throw createPolicyError(`audit policy ${file}: ${(cause as Error).message}`, undefined, cause);
  }
}

function read(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    throw createPolicyError(`audit policy ${file}: cannot be read`, undefined, cause);
  }
}

/** Returns a string that changes when the file is written, replaced, removed or relinked, or becomes inaccessible. */
function readFingerprint(file: string): string {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = statSync(file, { bigint: true });
    return `${dev}:${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
