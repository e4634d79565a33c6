import { readFileSync, statSync } from 'node:fs';
import { startJob } from '@colonnade/service-kit/jobs';
import type { AuditWatch } from '../event/watch.ts';
import { compilePolicy, type PolicyEvaluator } from './evaluate.ts';
import { loadPolicy } from './load.ts';
import { policyError } from './read-document.ts';
import type { AuditPolicy, PolicyRule } from './types.ts';

/** The policy in force. Disposing stops looking for another. */
export type PolicySource = PolicyEvaluator &
  AsyncDisposable & {
    /** Reads the file again. A policy that is refused changes nothing. @returns whether there is a new one */
    reload(): boolean;
  };

export type PolicySourceOptions = {
  /** Undefined: DEFAULT_POLICY. */
  file: string | undefined;
  /** Refuse what Kubernetes would only warn of. */
  strict: boolean;
  watch: Pick<AuditWatch, 'policyLoaded' | 'policyRefused'>;
  /** How often the file is looked at, milliseconds. */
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

/**
 * Records every request at Metadata, without bodies. It leaves out only the liveness and readiness probes, which come
 * every few seconds.
 */
export const DEFAULT_POLICY: AuditPolicy = {
  rules: [{ ...ANY_REQUEST, level: 'None', nonResourceURLs: ['/healthz', '/readyz'] }, ANY_REQUEST],
  omitStages: [],
  omitManagedFields: false,
};

/**
 * Loads the policy, and again on SIGHUP at once, and when the file has changed and is no longer being written: also when it was
 * replaced, or is a link that points elsewhere now, as in a mounted ConfigMap.
 * @throws ColonnadeError `misconfigured`: there is no policy to begin with
 */
export function openPolicySource(options: PolicySourceOptions): PolicySource {
  const { file, strict, watch, pollMs = 1000 } = options;
  if (file === undefined) return fixedSource();
  let state = fingerprintOf(file);
  let text = read(file);
  let evaluator = load(text, strict, watch, file);

  const reload = (): boolean => {
    try {
      state = fingerprintOf(file);
      const now = read(file);
      if (now.equals(text)) return false;
      text = now;
      evaluator = load(now, strict, watch, file);
      return true;
    } catch (error) {
      watch.policyRefused({ error });
      return false;
    }
  };
  let seen = state;
  const look = () => {
    const now = fingerprintOf(file);
    // A half-written file can be a valid policy, so a file is read only when it has not changed for one period.
    if (now !== state && now === seen) reload();
    seen = now;
  };
  const watching = startJob({
    everyMs: pollMs,
    waitsFirst: true,
    run: look,
    logFailure: (error) => watch.policyRefused({ error }),
  });
  const onSignal = () => void reload();
  process.on('SIGHUP', onSignal);
  return {
    evaluate: (attributes) => evaluator.evaluate(attributes),
    reload,
    async [Symbol.asyncDispose]() {
      process.off('SIGHUP', onSignal);
      await watching.stop();
    },
  };
}

function fixedSource(): PolicySource {
  const evaluator = compilePolicy(DEFAULT_POLICY);
  // SIGHUP means "read it again", and must not end a service without a policy file either.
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

function load(text: Buffer, strict: boolean, watch: PolicySourceOptions['watch'], file: string) {
  try {
    const { policy, warnings } = loadPolicy(text, { strict });
    watch.policyLoaded({ rules: policy.rules.length, warnings });
    return compilePolicy(policy);
  } catch (cause) {
    throw policyError(`audit policy ${file}: ${(cause as Error).message}`, undefined, cause);
  }
}

function read(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    throw policyError(`audit policy ${file}: cannot be read`, undefined, cause);
  }
}

/** A text that changes when the file is written, replaced, removed, linked elsewhere, or can no longer be examined. */
function fingerprintOf(file: string): string {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = statSync(file, { bigint: true });
    return `${dev}:${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (thrown) {
    return String((thrown as NodeJS.ErrnoException).code);
  }
}
