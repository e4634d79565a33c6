import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { type AuditAttributes, compilePolicy, loadPolicy } from '@colonnade/audit';
import { ColonnadeError } from '@colonnade/contracts';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { createRandom } from '@colonnade/test-support/random';
import { seed } from '@colonnade/test-support/seed';
import { generatePolicy, generateRequest } from './generate.ts';

/** Only 3% have an error that Kubernetes locates, and every seed must bring a hundred of those. */
const POLICIES = 6000;
const REQUESTS = 8;

type Case = { policy: string; requests: readonly AuditAttributes[] };
type OracleResult = {
  error?: string;
  /** The fields that the error refers to, if Kubernetes names them. */
  places: readonly string[];
  warnings: readonly string[];
  results: readonly { level: string; omitStages: readonly string[]; omitManagedFields: boolean }[];
};

const skip = skipWithoutGo();
// Build outside the tests, because on a slow machine the build takes longer than a test's timeout.
const oracle = skip ? '' : await buildGo(import.meta.dirname);

describe(`policies against Kubernetes' own evaluator, seed ${seed}`, { skip }, () => {
  function queryOracle(cases: readonly Case[]): OracleResult[] {
    const input = cases.map(toLine).join('\n');
    const { stdout, stderr, status } = spawnSync(oracle, { input, maxBuffer: 2 ** 28 });
    assert.equal(status, 0, stderr?.toString());
    return stdout
      .toString()
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as OracleResult);
  }

  test(`${POLICIES} policies with ${REQUESTS} requests each: no difference`, () => {
    const random = createRandom(seed);
    const cases = Array.from({ length: POLICIES }, () => ({
      policy: generatePolicy(random),
      requests: Array.from({ length: REQUESTS }, () => generateRequest(random)),
    }));
    const oracleResults = queryOracle(cases);
    assert.equal(oracleResults.length, cases.length);
    for (const [index, testCase] of cases.entries())
      assertSame(testCase, oracleResults[index] as OracleResult);
    // The comparison is meaningful only if every kind of outcome occurs.
    const accepted = oracleResults.filter((result) => result.error === undefined);
    const warnedCount = accepted.filter(({ warnings }) => warnings.length > 0).length;
    const locatedCount = oracleResults.filter(({ places }) => places.length > 0).length;
    assert.ok(accepted.length * REQUESTS >= 20_000, `${accepted.length} accepted`);
    assert.ok(
      oracleResults.length - accepted.length > 500 && warnedCount > 50 && locatedCount > 100,
      `${warnedCount}, ${locatedCount}`,
    );
    const levels = new Set(accepted.flatMap(({ results }) => results.map(({ level }) => level)));
    assert.equal(levels.size, 4);
  });

  test('a typical cloud provider policy, with every request that can be built from its terms: no difference', async () => {
    const policy = await readFile(path.join(import.meta.dirname, 'cloud-policy.yaml'), 'utf8');
    const requests = buildRequestsForPolicy(policy);
    assert.ok(requests.length > 5000, `${requests.length} requests`);
    const [expected] = queryOracle([{ policy, requests }]);
    assertSame({ policy, requests }, expected as OracleResult);
    assert.equal(new Set(expected?.results.map(({ level }) => level)).size, 4);
  });

  test('v1beta1 is read as v1 with a warning, although Kubernetes rejects it', () => {
    const random = createRandom(seed);
    const requests = Array.from({ length: 20 }, () => generateRequest(random));
    const old = 'apiVersion: audit.k8s.io/v1beta1\nkind: Policy\nrules:\n- level: Metadata\n';
    const [refused, current] = queryOracle([
      { policy: old, requests },
      { policy: old.replace('beta1', ''), requests },
    ]);
    assert.match(refused?.error ?? '', /v1beta1/u);
    const { policy, warnings } = loadPolicy(old, { strict: false });
    assert.equal(warnings.length, 1);
    assert.deepEqual(evaluate(policy, requests), current?.results);
    assert.throws(() => loadPolicy(old, { strict: true }), { code: 'misconfigured' });
  });
});

/**
 * Builds every combination of the users, groups, verbs, resources and namespaces in a policy, plus one unlisted value
 * of each.
 */
function buildRequestsForPolicy(text: string): AuditAttributes[] {
  const { rules } = loadPolicy(text, { strict: false }).policy;
  const unique = (values: readonly string[]) => [...new Set([...values, 'other'])];
  const users = unique(rules.flatMap((rule) => rule.users));
  const verbs = unique(rules.flatMap((rule) => rule.verbs));
  const groupResources = rules.flatMap((rule) => rule.resources);
  const resources = unique(groupResources.flatMap((entry) => entry.resources));
  const apiGroups = unique(groupResources.map((entry) => entry.group));
  const people = [...users.map((name) => ({ name, groups: [] })), { name: 'x', groups: ['system:nodes'] }];
  const resourceRequests = people.flatMap((user) =>
    verbs.flatMap((verb) =>
      resources.flatMap((resourcePath) =>
        ['', 'apps', ...apiGroups.slice(-2)].flatMap((apiGroup) =>
          ['kube-system', 'default'].map((namespace) => {
            const [resource = '', subresource = ''] = resourcePath.split('/');
            return {
              user,
              verb,
              apiGroup,
              resource,
              subresource,
              namespace,
              name: 'x',
              isResource: true,
              path: '',
            };
          }),
        ),
      ),
    ),
  );
  const urls = ['/healthz', '/healthz/etcd', '/version', '/version/', '/swagger.json', '/metrics'];
  const empty = { apiGroup: '', resource: '', subresource: '', namespace: '', name: '', isResource: false };
  return [...resourceRequests, ...urls.map((url) => ({ user: people[0], verb: 'get', ...empty, path: url }))];
}

function toLine({ policy, requests }: Case): string {
  const records = requests.map(({ user, ...rest }) => ({ ...rest, user: user?.name, groups: user?.groups }));
  return JSON.stringify({ policy: Buffer.from(policy).toString('base64'), requests: records });
}

function assertSame({ policy: text, requests }: Case, expected: OracleResult): void {
  const context = `seed ${seed}, policy:\n${text}\nKubernetes: ${expected.error ?? 'accepts'}\nours: `;
  try {
    const { policy, warnings } = loadPolicy(text, { strict: false });
    assert.equal(expected.error, undefined, `${context}accepts`);
    assert.deepEqual(warnings, expected.warnings, context);
    assert.deepEqual(evaluate(policy, requests), expected.results, context);
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    assert.equal(error.code, 'misconfigured');
    assert.notEqual(expected.error, undefined, `${context}${error.message}`);
    // Kubernetes does not say which of a rule's resources is at fault.
    const actualPaths = error.message
      .split('; ')
      .map((problem) => problem.split(': ')[0]?.replace(/(resources)\[\d+\]\./u, '$1.'));
    if (expected.places.length > 0)
      assert.deepEqual(new Set(actualPaths), new Set(expected.places), context + error.message);
  }
}

function evaluate(policy: Parameters<typeof compilePolicy>[0], requests: readonly AuditAttributes[]) {
  const evaluator = compilePolicy(policy);
  return requests.map((request) => {
    const { level, omitStages, omitManagedFields } = evaluator.evaluate(request);
    return { level, omitStages: [...omitStages].sort(), omitManagedFields };
  });
}
