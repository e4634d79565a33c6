import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { KubeSite } from './site.ts';

/** Runs `doctor` on the operator's machine, and returns its rows. Checks may fail, but it must reach the cluster. */
export async function runDoctor({ attempt }: KubeSite): Promise<string> {
  const { code, stdout, stderr } = await attempt('colonnade doctor');
  assert.equal(code, /^FAULT /mu.test(stdout) ? 8 : 0, stderr);
  assert.doesNotMatch(stderr, /could not run in the cluster/u);
  return stdout;
}

/** Runs the `doctor` CronJob once, and returns its log. */
export async function runDoctorCronJob(
  { run, retryCommand }: KubeSite,
  nodeOptions: string,
): Promise<string> {
  const job = `look-${randomUUID()}`;
  await run(`kubectl create job ${job} --from=cronjob/doctor --dry-run=client -o json |
kubectl set env --local -f - -o json 'NODE_OPTIONS=${nodeOptions}' | kubectl create -f -`);
  await retryCommand(`kubectl get job ${job} -o 'jsonpath={.status.succeeded}{.status.failed}' | grep 1`);
  return await run(`kubectl logs job/${job}`);
}
